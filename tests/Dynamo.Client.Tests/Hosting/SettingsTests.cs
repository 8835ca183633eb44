using System.Text;
using Dynamo.Client;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;

namespace Dynamo.Hosting.Tests;

/// <summary>Client settings from appsettings.json and connection strings.</summary>
public sealed class SettingsTests
{
    [Fact]
    public void Settings_are_case_insensitive_and_durations_have_units()
    {
        var options = Read("""
            { "contacts": ["a:1", "b:2"], "TIMEOUT": "5s", "NodeTimeout": "1500 ms", "RingRefresh": "00:00:07", "Routing": "anynode",
              "CoordinateGets": "true", "MaxInFlight": 12 }
            """);
        Assert.Equal(["a:1", "b:2"], options.Contacts);
        Assert.Equal((5.0, 1.5, 7.0), (options.Timeout.TotalSeconds, options.NodeTimeout.TotalSeconds, options.RingRefresh.TotalSeconds));
        Assert.Equal((RequestRouting.AnyNode, true, 12, 5), (options.Routing, options.CoordinateGets, options.MaxInFlight, options.MaxAttempts));
    }

    [Theory]
    [InlineData("\"a:1, b:2\"")]
    [InlineData("\"a:1;b:2\"")]
    public void Contacts_may_be_one_string_as_in_an_environment_variable(string contacts) =>
        Assert.Equal(["a:1", "b:2"], Read($$"""{ "Contacts": {{contacts}} }""").Contacts);

    [Theory]
    [InlineData("{ }", "Shop:Dynamo:Contacts is not set")]
    [InlineData("""{ "Contact": ["a:1"] }""", "Shop:Dynamo:Contact:0 is not a client setting")]
    [InlineData("""{ "Contacts": ["a:1"], "Timeout": 10 }""", "Shop:Dynamo:Timeout is \"10\", but must be a duration, such as 500ms")]
    [InlineData("""{ "Contacts": ["a:1"], "MaxInFlight": "many" }""", "'many' at 'Shop:Dynamo:MaxInFlight'")]
    public void An_invalid_setting_is_reported_with_its_path(string json, string message) =>
        Assert.Contains(message, Assert.Throws<OptionsValidationException>(() => Read(json)).Message, StringComparison.Ordinal);

    [Theory]
    [InlineData("10.0.0.1:9001", "10.0.0.1:9001")]
    [InlineData("db1:9001, db2:9001;db3", "db1:9001 db2:9001 db3")]
    [InlineData("tcp://localhost:51234", "tcp://localhost:51234")]
    [InlineData("Endpoint=tcp://localhost:51234", "tcp://localhost:51234")]
    [InlineData("contacts=db1:9001,db2:9001;timeout=5s", "db1:9001 db2:9001 5s")]
    [InlineData("db1:9001,db2:9001,timeout=5s", "db1:9001 db2:9001 5s")]
    [InlineData("db1; Timeout=5s", "db1 5s")]
    [InlineData("Data Source=db1", "db1")]
    [InlineData("Server=db1; Timeout = 5s; TLS=True", "db1 5s TLS")]
    [InlineData("Host=db1;Tls:Authority=ca.crt;Tls:Password='a;b'", "db1 TLS ca.crt a;b")]
    [InlineData("Host=db1;Tls=false", "db1")]
    public void Common_connection_string_forms_are_parsed(string text, string expected)
    {
        var options = ClientSettings.Read(ConnectionString.Read(Connection(text), "store"));
        string[] read =
        [
            .. options.Contacts, options.Timeout == TimeSpan.FromSeconds(5) ? "5s" : "", options.Tls is null ? "" : "TLS",
            options.Tls?.Authority ?? "", options.Tls?.Password ?? "",
        ];
        Assert.Equal(expected, string.Join(' ', read.Where(static r => r.Length > 0)));
    }

    [Theory]
    [InlineData(null, "ConnectionStrings:store is not set")]
    [InlineData(" ", "ConnectionStrings:store is not set")]
    [InlineData("Timeout=5s", "ConnectionStrings:store:Contacts is not set")]
    [InlineData("Host=db1;Token=secret", "ConnectionStrings:store:token is not a client setting")]
    [InlineData("Host=db1;Timeout=5", "ConnectionStrings:store:timeout is \"5\", but must be a duration")]
    [InlineData("Host=db1;5s", "ConnectionStrings:store is neither a list of contacts")]
    public void An_invalid_connection_string_is_reported_without_its_secrets(string? text, string message)
    {
        var fault = Assert.Throws<OptionsValidationException>(() => ClientSettings.Read(ConnectionString.Read(Connection(text), "store")));
        Assert.Contains(message, fault.Message, StringComparison.Ordinal);
        Assert.DoesNotContain("secret", fault.Message, StringComparison.Ordinal);
    }

    private static IConfiguration Connection(string? text) =>
        new ConfigurationBuilder().AddInMemoryCollection([new("ConnectionStrings:store", text)]).Build();

    [Theory]
    [InlineData("""{ "Contacts": ["127.0.0.1:1"], "Timeout": "2h" }""", "Timeout is 02:00:00")]
    [InlineData("""{ "Contacts": ["127.0.0.1:1"], "Timeout": "soon" }""", "Shop:Dynamo:Timeout is \"soon\"")]
    public async Task An_application_with_an_invalid_setting_does_not_start(string json, string message)
    {
        var builder = WebApplication.CreateSlimBuilder();
        builder.WebHost.UseUrls("http://127.0.0.1:0");
        builder.Services.AddDynamoClient(Section(json));
        await using var application = builder.Build();
        var fault = await Assert.ThrowsAsync<OptionsValidationException>(() => application.StartAsync());
        Assert.Contains(message, fault.Message, StringComparison.Ordinal);
    }

    private static DynamoClientOptions Read(string json) => ClientSettings.Read(Section(json));

    private static IConfigurationSection Section(string json)
    {
        var file = new MemoryStream(Encoding.UTF8.GetBytes($$"""{ "Shop": { "Dynamo": {{json}} } }"""));
        return new ConfigurationBuilder().AddJsonStream(file).Build().GetSection("Shop:Dynamo");
    }
}
