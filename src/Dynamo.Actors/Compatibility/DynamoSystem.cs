namespace Dynamo.Actors;

public sealed partial class DynamoSystem
{
    /// <summary>A task that never completes.</summary>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public Task LeftBehind { get; } = new TaskCompletionSource().Task;
}
