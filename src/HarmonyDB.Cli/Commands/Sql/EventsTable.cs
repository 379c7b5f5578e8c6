using System.Buffers.Binary;
using System.Text.Json;
using HarmonyDB.Cli.Commands.Journal;
using HarmonyDB.Client;
using HarmonyDB.Collections;
using HarmonyDB.Persistence;

namespace HarmonyDB.Cli.Commands.Sql;

/// <summary>The table <c>events</c>.</summary>
/// <param name="Source">The journal, and the selection.</param>
/// <param name="End">Where the journal ended at the start. It has failed for a user who may not read events.</param>
internal sealed record EventsTable(SqlSource Source, Task<JournalStatistics> End) : SqlTable(
    "events",
    "events",
    "position INTEGER, stream TEXT, sequence_number INTEGER, time TEXT, type TEXT, tags TEXT, value")
{
    /// <summary>Akka.Remote's serializer of string, int and long.</summary>
    public const int PrimitiveSerializerId = 17;

    private bool _hasOtherSerializers;

    /// <summary>Whether Akka.NET's default serializer wrote any of the loaded events.</summary>
    public bool HasAkkaJson { get; private set; }

    public override bool HasTypedNumbers => !_hasOtherSerializers;

    public override async Task<long> CountAsync(CancellationToken cancellationToken) =>
        Source.Events == new EventQuery() ? (await End).Events : 0;

    public override async Task<string?> ReadAsync(SqlStatement row, Action endRow, CancellationToken cancellationToken)
    {
        EventQuery wanted = Source.Events with { Through = Math.Min(Source.Events.Through, (await End).Position) };
        var json = new AkkaJson();
        (string Stored, string? Shown) type = ("", null);
        (IReadOnlyList<string> Stored, string Shown) tags = ([], "[]");

        // The query of a stream takes neither positions nor a tag.
        EventQuery query = wanted.Stream is null ? wanted : new EventQuery { Stream = wanted.Stream };
        await foreach (IReadOnlyList<StoredEvent> page in Source.Journal.ReadAsync(query, cancellationToken))
        {
            foreach (StoredEvent e in page.Where(IsWanted))
            {
                Bind(e);
                endRow();
            }
        }

        return await EmptyJournal.WarningAsync(Source.Journal, Source.JournalName, await End, cancellationToken);

        bool IsWanted(StoredEvent e) => e.Position > wanted.After && e.Position <= wanted.Through
            && (wanted.Tag is null || e.Tags.Contains(wanted.Tag));

        void Bind(StoredEvent e)
        {
            StoredPayload payload = e.Payload();
            ReadOnlySpan<byte> bytes = payload.Bytes.Span;
            bool isJson = payload.SerializerId == AkkaJson.SerializerId && json.TryRead(bytes);
            HasAkkaJson |= isJson;
            _hasOtherSerializers |= !isJson && payload.SerializerId != PrimitiveSerializerId;
            string name = payload.SerializerManifest is [_, ..] manifest ? manifest
                : (isJson ? json.Type : null) ?? payload.Manifest;
            type = name == type.Stored ? type : (name, name is "" ? null : AkkaJson.WithoutAssemblies(name));
            tags = e.Tags.SequenceEqual(tags.Stored)
                ? tags
                : (e.Tags, JsonSerializer.Serialize(e.Tags, ValueCodec.JsonOptions));
            row.Add(e.Position).Add(e.Stream).Add(e.SequenceNumber).Add(e.Time())
                .Add(type.Shown).Add(tags.Shown);
            _ = (payload.SerializerId, type.Shown, bytes.Length) switch
            {
                (PrimitiveSerializerId, "I" or "System.Int32", 4) =>
                    row.Add(BinaryPrimitives.ReadInt32LittleEndian(bytes)),
                (PrimitiveSerializerId, "L" or "System.Int64", 8) =>
                    row.Add(BinaryPrimitives.ReadInt64LittleEndian(bytes)),
                _ when !isJson => row.Add(bytes),
                _ => json.Scalar is { } scalar ? row.Add(scalar) : row.Add(json.Plain),
            };
        }
    }
}
