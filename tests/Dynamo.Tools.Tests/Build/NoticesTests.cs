namespace Dynamo.Build.Tests;

public sealed class NoticesTests : IDisposable
{
    private readonly string _package = Directory.CreateTempSubdirectory("dynamo-notices-").FullName;

    public void Dispose() => Directory.Delete(_package, recursive: true);

    [Theory]
    [InlineData("Google.Protobuf/1.0", "BSD-3-Clause", "Google.Protobuf.txt")]
    [InlineData("AWSSDK.S3/1.0", "Apache-2.0", "AWSSDK.txt LICENSE")]
    [InlineData("CsvHelper/1.0", "MS-PL OR Apache-2.0", "LICENSE")]
    public void A_package_without_files_gets_the_upstream_texts(string package, string licence, string expected) =>
        Assert.Equal(expected.Split(' '), Notices.TextsOf(package, licence, _package).Select(Path.GetFileName));

    [Theory]
    [InlineData("Systematic/1.0", "MIT")]
    [InlineData("Npgsql/1.0", "other")]
    public void A_package_with_only_a_link_to_its_licence_is_rejected(string package, string licence)
    {
        File.WriteAllText(Path.Combine(_package, "NOTICE"), "");
        Assert.Throws<InvalidDataException>(() => Notices.TextsOf(package, licence, _package));

        File.WriteAllText(Path.Combine(_package, "License.md"), "");
        Assert.Equal(["License.md", "NOTICE"], Notices.TextsOf(package, licence, _package).Select(Path.GetFileName));
    }
}
