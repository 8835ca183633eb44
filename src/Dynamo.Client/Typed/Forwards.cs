using System.Runtime.CompilerServices;
using Dynamo.Client;

// These types live in Dynamo.DataTypes. The forwarders keep programs that were compiled against this assembly working.
[assembly: TypeForwardedTo(typeof(DynamoException))]
[assembly: TypeForwardedTo(typeof(IValueFormat))]
[assembly: TypeForwardedTo(typeof(JsonFormat))]
