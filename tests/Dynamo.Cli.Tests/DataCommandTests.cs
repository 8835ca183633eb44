using Dynamo.Embedded;

namespace Dynamo.Cli.Tests;

/// <summary><c>dynamo set</c> and <c>dynamo map</c> against an embedded cluster.</summary>
public sealed class DataCommandTests : IAsyncLifetime
{
    private EmbeddedCluster _cluster = null!;

    public async Task InitializeAsync() =>
        _cluster = await EmbeddedCluster.StartAsync(new EmbeddedOptions { Partitions = 8, HttpPort = 0 });

    public async Task DisposeAsync() => await _cluster.DisposeAsync();

    [Fact]
    public async Task A_set_is_changed_and_shown()
    {
        Assert.Equal((1, "", "carts/bob is not found.\n"), await Run("set get carts bob"));
        Assert.Equal((0, "", ""), await Run("set add carts bob milk bread Käse"));
        Assert.Equal((0, "", ""), await Run("set remove carts bob milk nothing"));
        Assert.Equal((0, "Käse\nbread\n", ""), await Run("set get carts bob --r all"));
        Assert.Equal(0, (await Run("set contains carts bob Käse")).Code);
        Assert.Equal((1, "", "carts/bob has no element milk.\n"), await Run("set contains carts bob milk"));
        Assert.Equal("{\"bucket\":\"carts\",\"key\":\"bob\",\"contains\":true}\n",
            (await Run("set contains carts bob bread --json")).Text);
        Assert.StartsWith(
            "{\"type\":\"set\",\"value\":[\"Käse\",\"bread\"],\"context\":\"",
            (await Run("set get carts bob --json")).Text, StringComparison.Ordinal);
        // A map with the same key is a separate object.
        Assert.Equal((1, "", "carts/bob is not found.\n"), await Run("map get carts bob"));
        Assert.Equal(0, (await Run("map update carts bob vip_flag=on")).Code);
        Assert.Equal((0, "Käse\nbread\n", ""), await Run("set get carts bob"));
        Assert.Equal((0, "", ""), await Run("set delete carts bob"));
        Assert.Equal((1, "", "carts/bob is not found.\n"), await Run("set delete carts bob"));
        Assert.Equal((0, "vip_flag: true\n", ""), await Run("map get carts bob"));
    }

    [Fact]
    public async Task Removing_with_a_context_preserves_later_updates()
    {
        var file = Path.GetTempFileName();
        await Run("set add carts ann milk bread");
        Assert.Equal(0, (await Run($"set get carts ann --context-file {file}")).Code);
        await Run("set add carts ann milk");
        Assert.Equal((0, "", ""), await Run($"set remove carts ann milk bread --context-file {file}"));
        Assert.Equal((0, "milk\n", ""), await Run("set get carts ann"));

        foreach (var (kind, add, shown) in ((string, string, string)[])[("set", "set add carts eva {0}", "b\n"), ("map", "map update carts eva {0}_flag=on", "b_flag: true\n")])
        {
            await Run(string.Format(add, "a"));
            Assert.Equal(0, (await Run($"{kind} get carts eva --context-file {file}")).Code);
            await Run(string.Format(add, "b"));
            Assert.Equal((0, "", ""), await Run($"{kind} delete carts eva --context-file {file}"));
            Assert.Equal((0, shown, ""), await Run($"{kind} get carts eva"));
        }

        File.Delete(file);
    }

    [Theory]
    [InlineData("t_set+=a t_set-=a", "")]
    [InlineData("t_set-=a t_set+=a", "a")]
    [InlineData("t_set+=a t_set+=b t_set-=b t_set+=b", "a, b")]
    public async Task The_last_operation_on_an_element_wins(string changes, string left)
    {
        Assert.Equal((0, "", ""), await Run("map update people last t_set+=a"));
        Assert.Equal((0, "", ""), await Run($"map update people last {changes}"));
        Assert.Equal((0, $"t_set: {left}".TrimEnd() + "\n", ""), await Run("map get people last"));
    }

    [Fact]
    public async Task A_map_is_changed_field_by_field_and_shown()
    {
        Assert.Equal((0, "", ""), await Run(
            "map update people ann name_register=a=b visits_counter+=3 visits_counter-=1 vip_flag=On tags_set+=x "
            + "tags_set+=y home_map/city_register=Oslo home_map/doors_counter+=2"));
        Assert.Equal((0, "", ""), await Run("map update people ann tags_set-=x"));
        Assert.Equal(
            (0, "home_map:\n  city_register: Oslo\n  doors_counter: 2\nname_register: a=b\ntags_set: y\n"
                + "vip_flag: true\nvisits_counter: 2\n", ""),
            await Run("map get people ann"));
        Assert.Equal((0, "", ""), await Run("map remove people ann home_map/doors_counter name_register"));
        Assert.Equal((0, "", ""), await Run("map update people ann {\"visits_counter\":5}"));
        Assert.Equal((0, "", ""), await Run("map update people ann {\"update\":{\"vip_flag\":false}}"));
        Assert.Equal(
            (0, "home_map:\n  city_register: Oslo\ntags_set: y\nvip_flag: false\nvisits_counter: 7\n", ""),
            await Run("map get people ann"));
    }

    [Theory]
    [InlineData("visits_counter=5", "'visits_counter=5': a counter takes an integer with += or -=.")]
    [InlineData("vip_flag=maybe", "'vip_flag=maybe': set a flag with =on or =off.")]
    [InlineData("tags_set=a", "'tags_set=a': an element is added with += and removed with -=.")]
    [InlineData("name=Ann", "'name' is not a field name: it must end with _register, _flag")]
    [InlineData("home/city_register=Oslo", "'home/city_register=Oslo' is not a field name: ")]
    [InlineData("name_register", "'name_register' is not an update such as name_register=Ann or visits_counter+=1.")]
    public async Task An_invalid_map_update_is_a_usage_error(string change, string message)
    {
        var (code, _, error) = await Run($"map update people ann {change}");
        Assert.Equal(2, code);
        Assert.Contains(message, error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_bucket_type_determines_the_data_type()
    {
        Assert.Equal(0, (await Run("bucket-type create visitors datatype=hll")).Code);
        Assert.Equal(0, (await Run("bucket-type activate visitors")).Code);
        await Eventually("every node has the type", () => _cluster.Nodes.All(
            static n => n.Port.BucketTypes.GetValueOrDefault("visitors") is { IsActive: true }));
        Assert.Equal((0, "", ""), await Run("set add --type visitors web monday ann bob ann"));
        Assert.Equal((0, "2\n", ""), await Run("set get --type visitors web monday"));
        var rejected = await Run("map update --type visitors web monday vip_flag=on");
        Assert.Equal(1, rejected.Code);
        Assert.Contains("hll", rejected.Error, StringComparison.Ordinal);
    }

    private async Task<(int Code, string Text, string Error)> Run(string commandLine)
    {
        var run = await ToolRun.Of([.. commandLine.Split(' '), "--url", _cluster["node2"].Url]);
        return (run.ExitCode, run.Text, run.Error);
    }
}
