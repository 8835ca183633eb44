using System.Runtime.CompilerServices;
using Dynamo.Storage;

[assembly: TypeForwardedTo(typeof(IStorageEngine))]
[assembly: TypeForwardedTo(typeof(StoreCounts))]
[assembly: TypeForwardedTo(typeof(StoreMeasures))]
