using Dynamo.Core;

namespace Dynamo.Client.Tests.Watching;

/// <summary>The coalescing of identical polls within one client.</summary>
public sealed class SharedPollsTests
{
    private static readonly WatchRequest Request = new("b", default, "cursor", WatchRequest.DefaultWait);
    private static readonly WatchPage Page = new([], "next", IsReset: false);
    private readonly SharedPolls _polls = new();
    private readonly List<TaskCompletionSource<Outcome>> _sent = [];

    [Fact]
    public async Task Identical_polls_share_one_request_until_it_completes()
    {
        Task<Outcome>[] polls = [Poll(Request), Poll(Request with { })];
        Assert.Single(_sent).SetResult(Page);
        Assert.Equal([Page, Page], await Task.WhenAll(polls));

        Assert.False(Poll(Request).IsCompleted);
        Assert.Equal(2, _sent.Count);
    }

    [Fact]
    public void Polls_that_differ_or_have_no_cursor_are_sent_separately()
    {
        WatchRequest[] requests =
        [
            Request, Request with { Bucket = "other" }, Request with { Prefix = "p"u8.ToArray() },
            Request with { Cursor = "other" }, Request with { Cursor = "" }, Request with { Cursor = "" },
        ];
        foreach (var request in requests) _ = Poll(request);
        Assert.Equal(requests.Length, _sent.Count);
    }

    [Fact]
    public async Task Cancelling_one_watch_does_not_affect_another_that_shares_its_poll()
    {
        using var cancellation = new CancellationTokenSource();
        var (cancelled, other) = (Poll(Request, cancellation.Token), Poll(Request));
        await cancellation.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => cancelled);

        Assert.Single(_sent).SetResult(Page);
        Assert.Same(Page, await other);
    }

    private Task<Outcome> Poll(WatchRequest request, CancellationToken cancellationToken = default) =>
        _polls.Poll(request, Send, cancellationToken);

    private Task<Outcome> Send(WatchRequest request)
    {
        _sent.Add(new TaskCompletionSource<Outcome>(TaskCreationOptions.RunContinuationsAsynchronously));
        return _sent[^1].Task;
    }
}
