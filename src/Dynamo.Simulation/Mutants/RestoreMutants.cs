using Dynamo.Core;
using Dynamo.Core.Consensus;

namespace Dynamo.Simulation;

/// <summary>A planted bug that changes the ages of rows in the surveys for accepting a loss.</summary>
internal abstract class RowAgeMutant : Mutant
{
    protected override Message Alter(NodeId from, NodeId to, Message message) => message is GroupSurveyReply reply
        ? reply with { Reports = [.. reply.Reports.Select(report => report with { Age = Alter(report.Age) })] }
        : message;

    protected abstract RowAge Alter(RowAge age);
}

internal sealed class RestoreReapedKeys : RowAgeMutant
{
    protected override RowAge Alter(RowAge age) => default;
}

internal sealed class RestoreOmitsMissedKeys : RowAgeMutant
{
    // The backup forgets the removals to which its voter had consented.
    protected override RowAge Alter(RowAge age) => age with { BackedUpAt = RowAge.StartOf(age.BackedUpAt.Epoch) };
}
