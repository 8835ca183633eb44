namespace Dynamo.Console.Tests;

/// <summary>Tests with a browser run one after the other.</summary>
[CollectionDefinition(Browser.Collection)]
public sealed class BrowserCollection : ICollectionFixture<Browser>;
