using Microsoft.Extensions.Time.Testing;

namespace Dynamo.DynamoDb.Tests;

public sealed class SlowPeerTests
{
    private readonly FakeTimeProvider _time = new();

    [Fact]
    public async Task A_response_may_take_minutes_while_data_arrives()
    {
        using var body = new SlowStream(_time, TimeSpan.FromSeconds(14));
        Assert.Equal(body.Length, (await Read(body)).Length);
    }

    [Fact]
    public async Task A_response_fails_when_no_data_arrives()
    {
        using var body = new SlowStream(_time, TimeSpan.FromSeconds(16));
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => Read(body));
    }

    private Task<ReadOnlyMemory<byte>> Read(Stream body) => body.ReadToEnd(HttpPeer.IdleTimeout, _time, default);

    private sealed class SlowStream(FakeTimeProvider time, TimeSpan perByte) : MemoryStream(new byte[20])
    {
        public override ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default)
        {
            time.Advance(perByte);
            return base.ReadAsync(buffer[..1], cancellationToken);
        }
    }
}
