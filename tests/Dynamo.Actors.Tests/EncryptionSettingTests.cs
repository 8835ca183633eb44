namespace Dynamo.Actors.Tests;

/// <summary>The validation of <c>dynamo.storage.encryption.key-file</c>.</summary>
public sealed class EncryptionSettingTests : IDisposable
{
    private readonly string _keyFile = Path.GetTempFileName();

    public EncryptionSettingTests() => File.WriteAllText(_keyFile, new string('a', 64) + "\r\n");

    public void Dispose() => File.Delete(_keyFile);

    [Theory]
    [InlineData("sqlite")]
    [InlineData("buffered")]
    public void The_key_file_is_passed_to_the_store(string engine) =>
        Assert.Equal(_keyFile, Load(engine).Storage!.EncryptionKeyFile);

    [Theory]
    [InlineData("memory")]
    [InlineData("akka-persistence")]
    public void The_setting_is_an_error_with_an_engine_that_cannot_encrypt(string engine) => Assert.Contains(
        $"the {engine} engine does not support encryption", Assert.Throws<ConfigException>(() => Load(engine)).Message);

    [Fact]
    public void An_invalid_key_file_is_a_configuration_error()
    {
        File.WriteAllText(_keyFile, "password");
        Assert.Contains("openssl rand -hex 32", Assert.Throws<ConfigException>(() => Load("sqlite")).Message);
    }

    private NodeConfig Load(string engine) => NodeConfig.Load(
        null,
        [
            "dynamo.node.name=node1", "dynamo.cluster.members=[\"node1@127.0.0.1:9001\"]",
            $"dynamo.storage.engine={engine}", $"dynamo.storage.encryption.key-file={_keyFile}",
        ]);
}
