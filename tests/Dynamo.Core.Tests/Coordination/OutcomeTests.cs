using System.Text.Json;

namespace Dynamo.Core.Tests;

public class OutcomeTests
{
    [Fact]
    public void The_message_is_printed_and_serialized_once_under_its_released_name()
    {
        Outcome outcome = new BadRequest("No key.");

        Assert.Equal("No key.", outcome.Message);
        Assert.Equal("BadRequest { IsSuccess = False, Sentence = No key., Reason = No key. }", outcome.ToString());
        Assert.Equal("""{"IsSuccess":false,"Sentence":"No key."}""", JsonSerializer.Serialize(outcome));
        Assert.DoesNotContain("Message", JsonSerializer.Serialize<object>(outcome), StringComparison.Ordinal);
    }
}
