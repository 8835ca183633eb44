using System.Buffers;
using System.Text;
using System.Text.Json;

namespace Dynamo.DynamoDb.Tests;

/// <summary>Builds values from JSON in which single quotes stand for double quotes.</summary>
internal static class Literals
{
    public const string InvalidParameter = "One or more parameter values were invalid: ";

    public static JsonElement Json(string text) =>
        JsonElement.Parse(text.Replace('\'', '"'), new JsonDocumentOptions { MaxDepth = 256 });

    public static AttributeValue ValueOf(string text) => ValueReader.ForOperands("Value").Read(Json(text));

    public static Item ItemOf(string text) => Item.Read(Json(text));

    public static string JsonOf(Item item)
    {
        var output = new ArrayBufferWriter<byte>();
        using (var writer = new Utf8JsonWriter(output)) item.Write(writer);
        return Encoding.UTF8.GetString(output.WrittenSpan).Replace('"', '\'');
    }

    /// <summary>Returns a value with the given number of levels: lists around a null.</summary>
    public static string NestedLists(int levels) =>
        Repeat("{'L':[", levels - 1) + "{'NULL':true}" + Repeat("]}", levels - 1);

    public static string Repeat(string text, int count) => string.Concat(Enumerable.Repeat(text, count));

    /// <summary>Returns the message of the ValidationException that an action must throw.</summary>
    public static string Rejection(Action action)
    {
        var error = Assert.Throws<ApiException>(action);
        Assert.Equal("ValidationException", error.Code);
        return error.Message;
    }
}
