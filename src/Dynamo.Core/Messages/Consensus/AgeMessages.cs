namespace Dynamo.Core;

/// <summary>A coordinator's query for the time that a voter has held a version of a key.</summary>
internal sealed record VersionAgeGet(RequestId Id, Key Key, long Version) : Message;

/// <summary>The response to <see cref="VersionAgeGet"/>; see <see cref="VersionAges.AgeOf"/>.</summary>
internal sealed record VersionAgeReply(RequestId Id, TimeSpan Age) : Message;
