using System.Text;

namespace Dynamo.Cli.Tests;

/// <summary>What people, shells and files of other systems write reaches the node as it was meant, or is refused with a sentence.</summary>
public sealed class WrittenTests : IAsyncLifetime
{
    private FakeNode _node = null!;

    public async Task InitializeAsync() => _node = await FakeNode.Start();

    public async Task DisposeAsync() => await _node.DisposeAsync();

    [Theory]
    [InlineData("@alice")]
    [InlineData("@")]
    [InlineData("@/etc/hostname")]
    [InlineData("/h")]
    [InlineData("/?")]
    [InlineData("[suggest]")]
    [InlineData("put")]
    public async Task Every_word_is_its_users_text(string word)
    {
        var path = $"/buckets/{Uri.EscapeDataString(word)}/keys/{Uri.EscapeDataString(word)}";
        _node.On($"PUT {path}", 204);

        var run = await _node.Run("put", word, word, word, "--meta", $"n={word}", "--content-type", "text/x");

        Assert.Equal((0, "", ""), (run.ExitCode, run.Text, run.Error));
        var seen = Assert.Single(_node.Requests);
        Assert.Equal((path, word, word), (seen.Target, seen.Text, seen.Headers["X-Riak-Meta-n"].ToString()));
    }

    [Fact]
    public async Task A_file_with_such_a_name_is_not_read()
    {
        using var folder = new TemporaryFolder();
        await File.WriteAllTextAsync(folder.File("alice"), "other words");
        _node.On("PUT /buckets/b/keys/k", 204);

        await _node.Run("put", "b", "k", "@" + folder.File("alice"));

        Assert.Equal("@" + folder.File("alice"), _node.Requests.Single().Text);
    }

    [Theory]
    [InlineData("'gte' is no command of dynamo; did you mean get?", "gte", "carts", "alice")]
    [InlineData("'GET' is no command of dynamo; did you mean get?", "GET", "carts", "alice")]
    [InlineData("'stat' is no command of dynamo; did you mean status?", "stat")]
    [InlineData("'frobnicate' is no command of dynamo.", "frobnicate", "carts", "alice")]
    [InlineData("'staus' is no command of cluster; did you mean status?", "cluster", "staus")]
    [InlineData("'--timout' is no option of get; did you mean --timeout?", "get", "b", "k", "--timout", "5")]
    [InlineData("'--tokn' is no option of get; did you mean --token?", "get", "b", "k", "--tokn=x")]
    [InlineData("'eggs' is one word too many: put takes BUCKET KEY VALUE. A text with blanks goes in quotation marks.", "put", "b", "k", "milk", "eggs", "bread")]
    public async Task A_slip_is_one_sentence_that_says_what_was_meant(string sentence, params string[] args)
    {
        var run = await _node.Run(args);

        Assert.Equal((2, ""), (run.ExitCode, run.Text));
        Assert.Equal(sentence, run.Error.Split('\n')[0]);
        Assert.Matches("^'dynamo[a-z -]* --help' explains.$", run.Error.Split('\n')[1]);
        Assert.Empty(_node.Requests);
    }

    [Theory]
    [InlineData("/?")]
    [InlineData("get", "/?")]
    [InlineData("cluster", "/h")]
    public async Task Help_is_asked_for_as_on_Windows(params string[] args)
    {
        var run = await ToolRun.Of(args);

        Assert.Equal((0, ""), (run.ExitCode, run.Error));
        Assert.Contains("Usage:", run.Text, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("secret\r")]
    [InlineData("secret \r\n")]
    [InlineData("\uFEFFsecret")]
    public async Task Variables_of_an_env_file_of_Windows_are_read(string token)
    {
        var variables = new Dictionary<string, string> { ["DYNAMO_TOKEN"] = token, ["DYNAMO_URL"] = token.Replace("secret", _node.Url) };

        var run = await ToolRun.With(variables, "get", "b", "k");

        Assert.Equal("b/k is not found.\n", run.Error);
        Assert.Equal("Bearer secret", _node.Requests.Single().Headers.Authorization);
        await _node.Run("get", "b", "k", "--token", token);
        Assert.Equal("Bearer secret", _node.Requests.Last().Headers.Authorization);
    }

    [Fact]
    public async Task Files_are_read_as_Windows_saves_them()
    {
        using var folder = new TemporaryFolder();
        foreach (var encoding in (Encoding[])[new UTF8Encoding(true), Encoding.Unicode, Encoding.BigEndianUnicode, new UnicodeEncoding(false, false)])
        {
            await File.WriteAllBytesAsync(folder.File("token"), [.. encoding.GetPreamble(), .. encoding.GetBytes("secret \r\n")]);
            await File.WriteAllBytesAsync(folder.File("seen"), [.. encoding.GetPreamble(), .. encoding.GetBytes("a85hYGBg\r\n")]);
            var variables = new Dictionary<string, string> { ["DYNAMO_TOKEN_FILE"] = folder.File("token") + "\r" };

            await ToolRun.With(variables, "delete", "b", "k", "--context-file", folder.File("seen"), "--url", _node.Url);

            var seen = _node.Requests.Last().Headers;
            Assert.Equal(("Bearer secret", "a85hYGBg"), (seen.Authorization.ToString(), seen["X-Riak-Vclock"].ToString()));
        }
    }

    [Theory]
    [InlineData("sec\nret")]
    [InlineData("sec\tret")]
    [InlineData("\u0001s\u0002t")]
    public async Task A_token_that_no_header_can_carry_is_a_sentence(string token)
    {
        using var folder = new TemporaryFolder();
        await File.WriteAllTextAsync(folder.File("token"), token);
        var runs = new[]
        {
            ("--token", await _node.Run("get", "b", "k", "--token", token)),
            ("DYNAMO_TOKEN", await ToolRun.With(new() { ["DYNAMO_TOKEN"] = token }, "get", "b", "k", "--url", _node.Url)),
            (folder.File("token"), await _node.Run("get", "b", "k", "--token-file", folder.File("token"))),
        };

        // A file may have several, one a line.
        foreach (var (from, run) in token.Contains('\n', StringComparison.Ordinal) ? runs[..2] : runs)
            Assert.Equal((2, $"{from} has several lines, or a tab or the like; a token is one word.\n"), (run.ExitCode, run.Error));
        if (token.Contains('\n', StringComparison.Ordinal)) Assert.Equal("Bearer sec", Assert.Single(_node.Requests).Headers.Authorization.ToString());
        else Assert.Empty(_node.Requests);
    }

    [Theory]
    [InlineData("The metadata 'note'", "--meta", "note=a\nb: 5")]
    [InlineData("The metadata 'note'", "--meta", "note=a\r\nX-Riak-Vclock: AAAA")]
    [InlineData("The metadata 'note'", "--meta", "note=a\0b")]
    [InlineData("The content type", "--content-type", "text/plain\nX-Riak-Meta-b: 5")]
    [InlineData("The context", "--context", "AAAA\nBBBB")]
    public async Task Several_lines_in_a_header_are_refused_whole(string what, string option, string text)
    {
        var run = await _node.Run("put", "b", "k", "v", option, text);

        var sentence = $"{what} has several lines or a control character, which HTTP cannot carry. Nothing was sent.\n";
        Assert.Equal((2, sentence), (run.ExitCode, run.Error));
        Assert.Empty(_node.Requests);
    }

    [Fact]
    public async Task The_end_of_a_line_about_metadata_is_no_part_of_it()
    {
        _node.On("PUT /buckets/b/keys/k?w=2", 204);

        var run = await _node.Run("put", "b", "k", "v\r\n", "--meta", "owner=alice\r", "--content-type", "text/x\r", "--w", "2\r");

        Assert.Equal((0, ""), (run.ExitCode, run.Error));
        var seen = _node.Requests.Single();
        Assert.Equal(("alice", "text/x", "v\r\n"), (seen.Headers["X-Riak-Meta-owner"].ToString(), seen.Headers.ContentType.ToString(), seen.Text));
    }

    [Fact]
    public async Task The_password_of_certificates_is_the_one_that_nodes_read()
    {
        using var folder = new TemporaryFolder();
        foreach (var (written, read) in ((string, string)[])[("pw\r", "pw"), ("p w \r\n", "p w "), ("pw", "pw")])
        {
            var variables = new Dictionary<string, string> { ["DYNAMO_TLS_PASSWORD"] = written };
            var run = await ToolRun.With(variables, "certificates", "create", "--folder", folder.File("c"), "--force", "--json");
            Assert.Equal((0, ""), (run.ExitCode, run.Error));
            var file = System.Text.Json.JsonDocument.Parse(run.Text).RootElement.GetProperty("certificate").GetString()!;
            using var certificate = Platform.CertificateFile.Read(file, read, DateTimeOffset.UtcNow, out var error);
            Assert.Equal("", error);
        }
    }

    [Theory]
    [InlineData("precommit=[{\"mod\":\"m\",\"fun\":\"f\"}]")]
    [InlineData("postcommit=validate")]
    [InlineData("pre_commit=x")]
    public async Task Hooks_are_refused(string hook)
    {
        foreach (var command in (string[][])[["props", "set", "b"], ["bucket-type", "create", "t"], ["bucket-type", "update", "t"]])
        {
            var run = await _node.Run([.. command, "n_val=2", hook]);
            Assert.Equal(2, run.ExitCode);
            Assert.Contains("There are no commit hooks here", run.Error, StringComparison.Ordinal);
        }

        Assert.Empty(_node.Requests);
        _node.On("PUT /buckets/b/props", 204);
        Assert.Equal(0, (await _node.Run("props", "set", "b", "n_val=2", "precommit=[]")).ExitCode);
        Assert.Equal("{\"props\":{\"n_val\":2}}", _node.Requests.Single().Text);
    }
}
