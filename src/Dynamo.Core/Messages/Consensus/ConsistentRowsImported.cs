namespace Dynamo.Core;

/// <summary>A node-local notice that the <see cref="ConsistentImport"/> has finished.</summary>
internal sealed record ConsistentRowsImported : Message;
