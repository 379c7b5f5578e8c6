using System.Buffers;
using System.Security.Cryptography;
using Google.Protobuf;
using HarmonyDB.Client;
using HarmonyDB.Messages;

namespace HarmonyDB.Server.Services;

/// <summary>
/// The starts of large batches whose streams have ended, one for each application. Behind a proxy that limits the size
/// of a stream, a larger batch arrives only if the application's next stream can continue it.
/// </summary>
/// <remarks>Thread-safe. It keeps a few, for seconds, and only if the budget has room.</remarks>
internal sealed class InterruptedUploads(MemoryBudget budget)
{
    private const int MaxCount = 16;

    private static readonly TimeSpan Retention = TimeSpan.FromSeconds(10);

    private readonly Dictionary<(string User, ulong Application), Upload> _uploads = [];

    /// <summary>How much of the budget they take.</summary>
    public long Bytes
    {
        get
        {
            lock (_uploads)
            {
                return _uploads.Values.Sum(upload => (long)upload.Payload.Capacity);
            }
        }
    }

    /// <summary>Keeps the start of a batch, in place of the application's earlier one.</summary>
    public void Keep((string User, ulong Application) owner, ArrayBufferWriter<byte> payload, TimeSpan now)
    {
        var start = new PartialBatch
        {
            Length = (uint)payload.WrittenCount,
            Sha256 = ByteString.CopyFrom(SHA256.HashData(payload.WrittenSpan)),
        };
        lock (_uploads)
        {
            Remove(owner);
            if (_uploads.Count == MaxCount)
            {
                Remove(_uploads.MinBy(upload => upload.Value.Deadline).Key);
            }

            if (budget.TryEnter(payload.Capacity) is null)
            {
                _uploads.Add(owner, new Upload(start, payload, now + Retention));
            }
        }
    }

    /// <summary>Describes what is kept for an application; null for nothing.</summary>
    public PartialBatch? Find((string User, ulong Application) owner)
    {
        lock (_uploads)
        {
            return _uploads.GetValueOrDefault(owner)?.Start;
        }
    }

    /// <summary>Takes out what is kept for an application; null unless it is this start.</summary>
    public ArrayBufferWriter<byte>? Take((string User, ulong Application) owner, PartialBatch start)
    {
        lock (_uploads)
        {
            return start.Equals(Find(owner)) ? Remove(owner)!.Payload : null;
        }
    }

    /// <summary>Drops those that no stream has continued in time.</summary>
    public void Expire(TimeSpan now)
    {
        lock (_uploads)
        {
            foreach (((string, ulong) owner, Upload upload) in _uploads)
            {
                if (upload.Deadline <= now)
                {
                    Remove(owner);
                }
            }
        }
    }

    private Upload? Remove((string, ulong) owner)
    {
        if (_uploads.Remove(owner, out Upload? upload))
        {
            budget.Leave(upload.Payload.Capacity);
        }

        return upload;
    }

    private sealed record Upload(PartialBatch Start, ArrayBufferWriter<byte> Payload, TimeSpan Deadline);
}
