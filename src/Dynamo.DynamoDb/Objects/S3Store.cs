using System.Buffers;
using System.Net;
using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using System.Security.Cryptography;
using Amazon.S3;
using Amazon.S3.Model;
using Dynamo.Platform;

namespace Dynamo.DynamoDb;

/// <summary>Objects in an S3 bucket, through requests that every S3-compatible server supports.</summary>
internal sealed class S3Store(S3Connection connection, ObjectLocation location, S3Headers headers) : IObjectStore
{
    private const int ReadBytes = 64 << 10;

    public string Location => location.ToString();

    public async Task Put(string key, ReadOnlyMemory<byte> content, CancellationToken cancel)
    {
        try
        {
            await connection.Send(location, "write", key, Send, cancel);
        }
        catch (ObjectStoreException error) when (error.Fault == ObjectFault.Unavailable)
        {
            // A server that rejects a large upload can reset the connection, and its response is then lost.
            Task probe = List(key, cancel).AnyAsync(cancel).AsTask();
            await probe.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (probe.Exception?.InnerException is ObjectStoreException { Fault: not ObjectFault.Unavailable } cause)
                throw cause;
            throw;
        }

        Task<PutObjectResponse> Send(AmazonS3Client client, S3IdleTimeout idle) => client.PutObjectAsync(
            new PutObjectRequest
            {
                BucketName = location.Bucket,
                Key = KeyOf(key),
                InputStream =
                    new Upload(MemoryMarshal.TryGetArray(content, out var bytes) ? bytes : content.ToArray(), idle),
                UseChunkEncoding = false,
#pragma warning disable CA5351 // S3 prescribes MD5, which only detects damage in transit.
                MD5Digest = Convert.ToBase64String(MD5.HashData(content.Span)),
#pragma warning restore CA5351
                ExpectedBucketOwner = headers.BucketOwner,
                ServerSideEncryptionMethod = headers.Encryption,
                ServerSideEncryptionKeyManagementServiceKeyId = headers.KmsKeyId,
            },
            idle.Token);
    }

    public Task<byte[]?> Get(string key, CancellationToken cancel) => Download(key, new GetObjectRequest(), cancel);

    public async Task<byte[]> GetRange(StoredObject listed, long offset, int count, CancellationToken cancel)
    {
        var request = new GetObjectRequest { ByteRange = new(offset, offset + count - 1), EtagToMatch = listed.ETag };
        var content = await Download(listed.Key, request, cancel);
        return content?.Length == count ? content : throw ObjectStoreException.Changed(this, listed.Key);
    }

    // Consoles create an empty object for each folder.
    public IAsyncEnumerable<StoredObject> List(string prefix, CancellationToken cancel) =>
        Pages(prefix, delimiter: null, cancel).SelectMany(static page => page.S3Objects ?? [])
            .Where(static entry => !entry.Key.EndsWith('/')).Select(entry => new StoredObject(
                entry.Key[location.KeyOf("").Length..], entry.Size ?? 0, entry.ETag,
                entry.LastModified?.ToUniversalTime() ?? DateTime.UnixEpoch));

    public IAsyncEnumerable<string> ListDirectories(CancellationToken cancel) =>
        Pages("", "/", cancel).SelectMany(static page => page.CommonPrefixes ?? [])
            .Select(prefix => prefix[location.KeyOf("").Length..].TrimEnd('/'));

    private async IAsyncEnumerable<ListObjectsV2Response> Pages(
        string prefix, string? delimiter, [EnumeratorCancellation] CancellationToken cancel)
    {
        var request = new ListObjectsV2Request
        {
            BucketName = location.Bucket,
            Prefix = location.KeyOf(ObjectStoreException.RequirePrefix(prefix)),
            Delimiter = delimiter,
            ExpectedBucketOwner = headers.BucketOwner,
        };
        do
        {
            var page = await connection.Send(
                location, "list", prefix, (client, idle) => client.ListObjectsV2Async(request, idle.Token), cancel);

            // The SDK reads any web page as an empty listing.
            if (page.Name is null || page is { IsTruncated: true, NextContinuationToken: null or "" })
                throw connection.NotS3();

            yield return page;

            request.ContinuationToken = page.IsTruncated == true ? page.NextContinuationToken : null;
        }
        while (request.ContinuationToken is not null);
    }

    public Task Delete(string key, CancellationToken cancel) => connection.Send(
        location, "delete", key,
        (client, idle) => OrMissing(client.DeleteObjectAsync(
            new() { BucketName = location.Bucket, Key = KeyOf(key), ExpectedBucketOwner = headers.BucketOwner },
            idle.Token)),
        cancel);

    private static async Task<T?> OrMissing<T>(Task<T> request)
        where T : class
    {
        try
        {
            return await request;
        }
        catch (AmazonS3Exception error)
            when (error is { ErrorCode: "NoSuchKey" } or { StatusCode: HttpStatusCode.PreconditionFailed })
        {
            return null;
        }
    }

    private string KeyOf(string key) => ObjectStoreException.RequireKey(location.KeyOf(key));

    private Task<byte[]?> Download(string key, GetObjectRequest request, CancellationToken cancel) => connection.Send(
        location, "read", key,
        async (client, idle) =>
        {
            request.BucketName = location.Bucket;
            request.Key = KeyOf(key);
            request.ExpectedBucketOwner = headers.BucketOwner;
            using var response = await OrMissing(client.GetObjectAsync(request, idle.Token));
            if (response is null) return null;
            if (response.ContentLength > IObjectStore.MaxBytes) throw ObjectStoreException.TooLarge(this, key);
            var content = new ArrayBufferWriter<byte>((int)Math.Max(response.ContentLength, 0) + ReadBytes);
            int count;
            while ((count = await response.ResponseStream.ReadAsync(content.GetMemory(ReadBytes), idle.Token)) > 0)
            {
                idle.Reset();
                content.Advance(count);
                if (content.WrittenCount > IObjectStore.MaxBytes) throw ObjectStoreException.TooLarge(this, key);
            }

            return content.WrittenSpan.ToArray();
        },
        cancel);

    /// <summary>A request body that reports progress. In a subclass, all reads go through this overload.</summary>
    private sealed class Upload(ArraySegment<byte> content, S3IdleTimeout idle)
        : MemoryStream(content.Array!, content.Offset, content.Count, writable: false)
    {
        public override int Read(byte[] buffer, int offset, int count)
        {
            idle.Reset();
            return base.Read(buffer, offset, count);
        }
    }
}
