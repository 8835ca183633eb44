using System.Globalization;
using Dynamo.Core;

namespace Dynamo.Client.Tests;

/// <summary>
/// When the owners' responses decide a client-coordinated get, and when a node must coordinate it instead.
/// </summary>
public sealed class OwnerAgreementTests
{
    // Responses in arrival order, one per owner: s7 has the value of version 7, d7 only its digest, s0 is "not found"
    // and no is a rejection.
    [Theory]
    [InlineData("s7", 3, 2, 0, "Open")]
    [InlineData("s7 s7", 3, 2, 0, "Reached")]
    [InlineData("s7 d7", 3, 2, 0, "Reached")]
    [InlineData("d7 s7", 3, 2, 0, "Reached")]
    [InlineData("d7 d7", 3, 2, 0, "Open")]
    [InlineData("d7 d7 s7", 3, 2, 0, "Reached")]
    [InlineData("d7 d7 no", 3, 2, 0, "Failed")]
    [InlineData("d7 d7 d7", 3, 2, 0, "Failed")]
    [InlineData("s7 s8", 3, 2, 0, "Failed")]
    [InlineData("s0 s7", 3, 2, 0, "Failed")]
    [InlineData("s0 s0", 3, 2, 0, "Reached")]
    [InlineData("no s7", 3, 2, 0, "Open")]
    [InlineData("no s7 s7", 3, 2, 0, "Reached")]
    [InlineData("no no", 3, 2, 0, "Open")]
    [InlineData("no no s7", 3, 2, 0, "Failed")]
    [InlineData("no s7 no", 3, 2, 0, "Failed")]
    [InlineData("s7 no no", 3, 2, 0, "Failed")]
    [InlineData("no no no", 3, 2, 0, "Failed")]
    [InlineData("s7", 3, 1, 0, "Reached")]
    [InlineData("no no s7", 3, 1, 0, "Reached")]
    [InlineData("d7", 3, 1, 0, "Open")]
    [InlineData("s7 s7", 3, 3, 0, "Open")]
    [InlineData("s7 s7 s7", 3, 3, 0, "Reached")]
    [InlineData("s7 no", 3, 3, 0, "Failed")]
    [InlineData("s7 s7 s8", 3, 3, 0, "Failed")]
    [InlineData("s7", 3, 1, 2, "Open")]
    [InlineData("s7 s7", 3, 1, 2, "Reached")]
    [InlineData("s7", 3, 0, 0, "Reached")]
    [InlineData("s7", 2, 3, 0, "Failed")]
    public void Agreement_is_reached_when_a_quorum_of_responses_match(string responses, int owners, int r, int pr, string expected)
    {
        var agreement = new OwnerAgreement(owners);
        var quorum = new ReadQuorum(owners, r, pr, NotFoundOk: true, BasicQuorum: false);
        Deliver(agreement, responses, quorum);
        Assert.Equal(expected, agreement.State.ToString());
        if (agreement.State == Agreement.Reached) Assert.NotNull(agreement.Result);
    }

    [Theory]
    [InlineData("s7 s7 s7", false)]
    [InlineData("s7 s7 s6", true)]
    [InlineData("s7 s7 d6", true)]
    [InlineData("s7 s7 s0", true)]
    [InlineData("s7 s7 no", false)]
    public void A_late_response_does_not_change_the_result_but_may_mark_an_owner_stale(string responses, bool isStale)
    {
        var agreement = new OwnerAgreement(3);
        Deliver(agreement, responses, new ReadQuorum(3, 2, 0, true, false));
        Assert.Equal((Agreement.Reached, isStale, true), (agreement.State, agreement.IsStale, agreement.IsComplete));
        Assert.Equal(ResultOf(7), agreement.Result);
    }

    [Fact]
    public void Owners_with_different_quorum_settings_do_not_agree()
    {
        var agreement = new OwnerAgreement(3);
        agreement.OnResponse(0, ParseResponse("s7", new ReadQuorum(3, 2, 0, true, false)));
        agreement.OnResponse(1, ParseResponse("s7", new ReadQuorum(3, 2, 1, true, false)));
        Assert.Equal(Agreement.Failed, agreement.State);
    }

    [Theory]
    [InlineData("s0", "Failed")]
    [InlineData("s7", "Open")]
    [InlineData("s7 s7", "Reached")]
    public void Without_NotFoundOk_a_missing_key_is_left_to_a_coordinating_node(string responses, string expected)
    {
        var agreement = new OwnerAgreement(3);
        Deliver(agreement, responses, new ReadQuorum(3, 2, 0, NotFoundOk: false, BasicQuorum: true));
        Assert.Equal(expected, agreement.State.ToString());
    }

    [Fact]
    public void Duplicate_responses_and_responses_from_non_owners_are_ignored()
    {
        var agreement = new OwnerAgreement(3);
        var quorum = new ReadQuorum(3, 2, 0, true, false);
        agreement.OnResponse(0, ParseResponse("s7", quorum));
        agreement.OnResponse(0, ParseResponse("s7", quorum));
        agreement.OnResponse(3, ParseResponse("s7", quorum));
        Assert.Equal((Agreement.Open, 1), (agreement.State, agreement.Agreeing));
    }

    [Fact]
    public void An_unexpected_outcome_counts_as_a_rejection()
    {
        var agreement = new OwnerAgreement(2);
        agreement.OnResponse(0, new Found([], default));
        agreement.OnResponse(1, ParseResponse("s7", new ReadQuorum(2, 2, 0, true, false)));
        Assert.Equal(Agreement.Failed, agreement.State);
    }

    private static void Deliver(OwnerAgreement agreement, string responses, ReadQuorum quorum)
    {
        var owner = 0;
        foreach (var response in responses.Split(' ')) agreement.OnResponse(owner++, ParseResponse(response, quorum));
    }

    private static Outcome ParseResponse(string response, ReadQuorum quorum)
    {
        if (response == "no") return new NotReady("Starting.");
        var version = ulong.Parse(response[1..], CultureInfo.InvariantCulture);
        return new OwnerRead(quorum, version, response[0] == 's' ? ResultOf(version) : null);
    }

    private static NotFound ResultOf(ulong version) => version == 0 ? NotFound.Nothing : new NotFound(default, (long)version);
}
