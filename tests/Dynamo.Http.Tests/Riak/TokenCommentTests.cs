using System.Net;
using Dynamo.Embedded;
using Dynamo.Http;
using Dynamo.Riak.Messages;
using Dynamo.Telemetry;
using Google.Protobuf;

namespace Dynamo.Riak.Tests;

/// <summary>Comments in token files, over both HTTP and Protocol Buffers.</summary>
public sealed class TokenCommentTests : IAsyncLifetime
{
    private readonly string _file = Path.GetTempFileName();
    private readonly SteppedTime _time = new();
    private readonly List<NodeEvent> _log = [];
    private EmbeddedCluster _cluster = null!;
    private DynamoHttp? _http;
    private DynamoRiak? _riak;

    public async Task InitializeAsync() =>
        _cluster = await EmbeddedCluster.StartAsync(new EmbeddedOptions { Nodes = 1, Partitions = 8 });

    public async Task DisposeAsync()
    {
        if (_riak is not null) await _riak.DisposeAsync();
        if (_http is not null) await _http.DisposeAsync();
        await _cluster.DisposeAsync();
        File.Delete(_file);
    }

    [Fact]
    public async Task A_comment_is_not_a_token_and_one_without_spaces_is_reported_by_line_number()
    {
        await Start("first\r\n\r\n#shop\r\n#\r\n  #s3cret\r\nse#cond\r\n");

        Assert.Equal(["first", "se#cond"], await Accepted("first", "#shop", "shop", "#", "#s3cret", "se#cond"));
        var warning = Assert.Single(_log);
        Assert.Equal((EventLevel.Warning, "token_file_warning"), (warning.Level, warning.Name));
        Assert.Contains($"lines 3, 5 of {_file}", warning.Sentence, StringComparison.Ordinal);
        Assert.DoesNotContain("s3cret", warning.Sentence, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("# old\nnew\n", 0)]
    [InlineData("#old\nnew\n", 1)]
    [InlineData("# Schlüssel für den Laden\n#\told\nnew", 0)]
    public async Task Commenting_a_token_out_revokes_it(string text, int warnings)
    {
        await Start("old\nnew\n");

        await Replace(text);

        Assert.Equal(["new"], await Accepted("old", "#old", "new"));
        Assert.Equal(warnings, _log.Count(static entry => entry.Name == "token_file_warning"));
    }

    [Fact]
    public async Task A_file_with_only_comments_revokes_its_tokens_and_authentication_stays_required()
    {
        await Start("old\n");

        await Replace("# old\n");
        Assert.Empty(await Accepted("old", "# old", ""));
        Assert.Contains(_log, static entry => entry.Sentence.Contains("only comments", StringComparison.Ordinal));

        await Replace("# old\nnew\n");
        Assert.Equal(["new"], await Accepted("old", "new"));
    }

    [Theory]
    [InlineData("", "is empty")]
    [InlineData(" \n\n", "is empty")]
    [InlineData("# shop\nnew # since May\n", "line 2")]
    [InlineData(null, "cannot be read")]
    public async Task An_empty_invalid_or_unreadable_file_changes_nothing(string? text, string reason)
    {
        await Start("# shop\nold\n");

        await Replace(text);

        Assert.Equal(["old"], await Accepted("old", "new"));
        Assert.Equal("secret_refused", Assert.Single(_log).Name);
        Assert.Contains(reason, _log[0].Sentence, StringComparison.Ordinal);
    }

    private async Task Start(string text)
    {
        await File.WriteAllTextAsync(_file, text);
        var options = new HttpOptions { Time = _time, Tokens = [new("shop", Right.Administer) { File = _file }] };
        _http = await DynamoHttp.StartAsync(_cluster["node1"].Port, options with { Log = new HttpLog(_log.Add) });
        _riak = await DynamoRiak.StartAsync(_cluster["node1"].Port, options);
    }

    // A change takes effect when two consecutive polls read the same content.
    private async Task Replace(string? text)
    {
        if (text is null) File.Delete(_file);
        else await File.WriteAllTextAsync(_file, text);
        _time.Step(TimeSpan.FromSeconds(1));
        _time.Step(TimeSpan.FromSeconds(1));
    }

    private async Task<List<string>> Accepted(params string[] tokens)
    {
        List<string> accepted = [];
        using var client = new HttpClient();
        foreach (var token in tokens)
        {
            using var request = new HttpRequestMessage(HttpMethod.Get, $"{_http!.Url}/admin/node");
            request.Headers.TryAddWithoutValidation("Authorization", $"Bearer {token}");
            using var response = await client.SendAsync(request);
            using var wire = new Wire(_riak!.Port);
            var login = new RpbAuthReq { User = ByteString.Empty, Password = ByteString.CopyFromUtf8(token) };
            await wire.Send(Wire.Frame(MessageCodes.Authenticate, login));
            var isAccepted = (await wire.Read())!.Value.Code != MessageCodes.Error;
            Assert.Equal(isAccepted ? HttpStatusCode.OK : HttpStatusCode.Unauthorized, response.StatusCode);
            if (isAccepted) accepted.Add(token);
        }

        return accepted;
    }
}
