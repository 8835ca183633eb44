using System.Diagnostics.CodeAnalysis;
using System.Reflection;

namespace Dynamo.Core.Tests;

/// <summary>A store keeps the format of the previous release for as long as that can return.</summary>
public sealed class ReindexedFormatTests
{
    [Theory]
    [InlineData(FormatLevel.Floor, false)]
    [InlineData(FormatLevel.Newest, true)]
    public void A_voter_allows_the_format_only_once_the_upgrade_is_finalized(int level, bool expected)
    {
        var c = new ConsistentCluster(level: level);
        var store = DispatchProxy.Create<INodeStore, ReindexingStore>();
        c.Cluster.WrapStore = (_, inner) =>
        {
            ((ReindexingStore)store).Inner = inner;
            return store;
        };

        c.Restart(c.Owners[0]);
        c.Run(5);
        c.Put(c.Owners[0], "written");

        Assert.Equal(expected, ((ReindexingStore)store).IsAllowed);
    }

    [SuppressMessage("Performance", "CA1852", Justification = "DispatchProxy derives a class from it.")]
    internal class ReindexingStore : DispatchProxy, IReindexingStore
    {
        public INodeStore Inner { get; set; } = null!;

        public bool IsAllowed { get; private set; }

        public void AllowReindexedFormat() => IsAllowed = true;

        protected override object? Invoke(MethodInfo? targetMethod, object?[]? args) =>
            targetMethod!.Invoke(Inner, args);
    }
}
