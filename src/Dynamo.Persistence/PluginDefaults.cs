using Akka.Actor;
using Akka.Configuration;

namespace Dynamo.Persistence;

/// <summary>Gives a plugin this package's defaults, whatever the name of its configuration section.</summary>
internal static class PluginDefaults
{
    /// <summary>Replaces the values that a plugin has inherited from Akka's fallback section.</summary>
    /// <remarks>
    /// Akka's base classes have no hook for this. Their constructors read the same object that the plugin receives, so
    /// it is changed in place, and this must be called before they run.
    /// </remarks>
    /// <param name="context">The context of the plugin's actor, whose name is its plugin ID.</param>
    /// <param name="merged">The plugin's section, merged with Akka's fallback section.</param>
    /// <param name="defaultsPath">The section of <see cref="DynamoPersistence.DefaultConfig"/> to apply.</param>
    public static PluginSettings Apply(IActorContext context, Config merged, string defaultsPath)
    {
        if (context.System.Settings.Config.GetConfig(context.Self.Path.Name) is { IsEmpty: false } own)
        {
            var defaults = DynamoPersistence.DefaultConfig().GetConfig(defaultsPath);
            var intended = own.WithFallback(defaults).WithFallback(merged);
            foreach (var name in (string[])["circuit-breaker", "replay-filter"])
                if (defaults.HasPath(name)) merged.Root.GetObject().Items[name] = intended.GetValue(name);
        }

        return new PluginSettings(context.System, merged);
    }
}
