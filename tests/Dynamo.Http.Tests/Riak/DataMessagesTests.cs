using Dynamo.Riak.Messages;
using Google.Protobuf;
using FieldKind = Dynamo.Riak.Messages.MapField.Types.MapFieldType;

namespace Dynamo.Riak.Tests;

/// <summary>Fuzzing of data type operations.</summary>
public sealed class DataMessagesTests
{
    [Fact]
    public void Corrupt_operations_are_parsed_or_rejected_with_a_message()
    {
        var name = ByteString.CopyFromUtf8("a");
        var inner = new MapOp { Removes = { new MapField { Name = name, Type = FieldKind.Set } } };
        var whole = new DtOp
        {
            MapOp = new MapOp
            {
                Updates =
                {
                    Of(FieldKind.Counter, new MapUpdate { CounterOp = new CounterOp { Increment = 3 } }),
                    Of(FieldKind.Set, new MapUpdate { SetOp = new SetOp { Adds = { name }, Removes = { name } } }),
                    Of(FieldKind.Register, new MapUpdate { RegisterOp = name }),
                    Of(FieldKind.Flag, new MapUpdate { FlagOp = MapUpdate.Types.FlagOp.Disable }),
                    Of(FieldKind.Map, new MapUpdate { MapOp = inner }),
                },
            },
        }.ToByteArray();
        var random = new Random(1);
        var (read, rejected, broken) = (0, 0, 0);
        for (var i = 0; i < 50_000; i++)
        {
            var damaged = whole.ToArray();
            for (var j = random.Next(4); j > 0; j--)
                damaged[random.Next(damaged.Length)] = (byte)random.Next(random.Next(2) == 0 ? 8 : 256);
            try
            {
                if (DataMessages.Read(DtOp.Parser.ParseFrom(damaged), hasContext: false, out _) is { Message: var message })
                {
                    Assert.InRange(message.Length, 10, 400);
                    rejected++;
                }
                else
                {
                    read++;
                }
            }
            catch (InvalidProtocolBufferException)
            {
                broken++;
            }
        }

        Assert.True(read > 1000 && rejected > 1000 && broken > 1000, $"{read} read, {rejected} refused, {broken} broken");

        MapUpdate Of(FieldKind kind, MapUpdate update)
        {
            update.Field = new MapField { Name = name, Type = kind };
            return update;
        }
    }
}
