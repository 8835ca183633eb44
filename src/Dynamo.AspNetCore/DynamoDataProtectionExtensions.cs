using Dynamo.AspNetCore;
using Dynamo.Client;
using Dynamo.Core;
using Dynamo.Hosting;
using Microsoft.AspNetCore.DataProtection.KeyManagement;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;

namespace Microsoft.AspNetCore.DataProtection;

/// <summary>Extension methods that store ASP.NET Core Data Protection keys in a Dynamo cluster.</summary>
public static class DynamoDataProtectionExtensions
{
    /// <summary>
    /// Stores the keys through the registered <see cref="DynamoClient"/>, so that every instance of the application can
    /// read cookies that another instance protected.
    /// </summary>
    /// <param name="builder">The builder. Give all instances the same name with <c>SetApplicationName</c>.</param>
    /// <param name="bucket">The bucket for the key ring. Anyone who can read it can forge cookies.</param>
    /// <param name="key">The key under which the whole key ring is stored.</param>
    public static IDataProtectionBuilder PersistKeysToDynamo(this IDataProtectionBuilder builder, string bucket = "data-protection", string key = "keys")
    {
        ArgumentNullException.ThrowIfNull(builder);
        var id = Key.Of(bucket, key);
        builder.Services.AddSingleton(new BucketRule(bucket, KeyRing.Merge));
        builder.Services.AddSingleton<IConfigureOptions<KeyManagementOptions>>(provider => new ConfigureOptions<KeyManagementOptions>(
            options => options.XmlRepository = new KeyRing(provider.GetRequiredService<DynamoClient>(), id)));
        return builder;
    }
}
