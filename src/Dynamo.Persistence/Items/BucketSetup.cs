using Dynamo.Client;
using Dynamo.Core;

namespace Dynamo.Persistence;

/// <summary>Creates a plugin's bucket type if it is missing, and checks that the bucket keeps data safely.</summary>
internal static class BucketSetup
{
    /// <summary>Returns the client once the bucket is usable.</summary>
    /// <exception cref="DynamoPersistenceException">The type cannot be created, or is unsuitable.</exception>
    public static async Task<IDynamoClient> Prepare(PluginContext context, PluginSettings settings)
    {
        var client = context.ClientFor(settings.Contacts);
        var type = settings.BucketType;
        DynamoException? rejection = null;
        try
        {
            await client.Admin.EnsureBucketTypeAsync(type, new BucketProperties { Consistent = true })
                .ConfigureAwait(false);
        }
        catch (DynamoException fault) when (!fault.IsTransient)
        {
            // The type may exist with other properties that are just as good, such as a higher n_val.
            rejection = fault;
        }

        BucketProperties properties;
        try
        {
            properties = await client.Admin.GetBucketPropertiesAsync(settings.Bucket).ConfigureAwait(false);
        }
        catch (DynamoException fault) when (!fault.IsTransient)
        {
            throw new DynamoPersistenceException(
                PersistenceFault.Misconfigured,
                $"The bucket type {type} could not be created. {(rejection ?? fault).Outcome.Message} To create it, "
                + $"run: dynamo bucket-type create {type} consistent=true", rejection ?? fault);
        }

        if (!properties.Consistent)
            throw new DynamoPersistenceException(
                PersistenceFault.Misconfigured,
                $"The bucket type {type} is not consistent. Set {DynamoPersistence.ConfigPath}.bucket-type to a "
                + "consistent type or to an unused name.");
        if (properties.Ttl is { } ttl)
            throw new DynamoPersistenceException(
                PersistenceFault.Misconfigured,
                $"The sorted bucket {settings.BucketLabel} of the type {type} has a TTL of {ttl.TotalSeconds} s, so "
                + $"events would expire. Remove the TTL, or set {DynamoPersistence.ConfigPath}.bucket-type to another "
                + "type.");
        return client;
    }
}
