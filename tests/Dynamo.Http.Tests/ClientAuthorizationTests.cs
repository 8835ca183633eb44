using Dynamo.Core;

namespace Dynamo.Http.Tests;

/// <summary>The permission of the .NET client on a node whose Akka.Remote port other machines can reach.</summary>
public sealed class ClientAuthorizationTests
{
    private static readonly BucketAdminRequest Request = new(AdminAction.Set, "b", new() { Watch = true });
    private static readonly BucketAdminRequest Signed = Request with
    {
        Signature = Request.SignatureFor(Grant.HashOf("root"u8)),
    };

    [Fact]
    public async Task Without_tokens_no_client_may_administer()
    {
        await using var http = await DynamoHttp.StartAsync(new FakeNode(), new HttpOptions());
        foreach (var request in (BucketAdminRequest[])[Request, Signed])
            Assert.Contains(
                "Set dynamo.http.token", http.Authorize(request, isLocalOnly: false)?.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_signature_allows_only_the_request_that_was_signed()
    {
        await using var http = await DynamoHttp.StartAsync(new FakeNode(), new HttpOptions { BearerToken = "root" });
        Assert.Null(http.Authorize(Signed, isLocalOnly: false));
        Assert.Equal(ErrorCode.Unauthenticated, http.Authorize(Signed with { Bucket = "c" }, isLocalOnly: false)?.Code);
    }
}
