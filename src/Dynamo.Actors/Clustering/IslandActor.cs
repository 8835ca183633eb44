namespace Dynamo.Actors;

/// <summary>An alias of <see cref="ClusterJoinActor"/>'s role prefix, for <see cref="AkkaSettings"/>.</summary>
internal static class IslandActor
{
    public const string RolePrefix = ClusterJoinActor.RolePrefix;
}
