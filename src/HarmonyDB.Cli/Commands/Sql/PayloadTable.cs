using System.Buffers.Binary;
using HarmonyDB.Client;
using HarmonyDB.Persistence;

namespace HarmonyDB.Cli.Commands.Sql;

/// <summary>A table whose columns <c>type</c> and <c>value</c> have what Akka.NET's serializers wrote.</summary>
internal abstract record PayloadTable(string FullName, string Name, string Columns) : SqlTable(FullName, Name, Columns)
{
    /// <summary>Akka.Remote's serializer of string, int and long.</summary>
    public const int PrimitiveSerializerId = 17;

    private readonly AkkaJson _json = new();
    private (string Stored, string? Shown) _type = ("", null);
    private bool _hasOtherSerializers;

    /// <summary>Whether Akka.NET's default serializer wrote any of the loaded rows.</summary>
    public bool HasAkkaJson { get; private set; }

    public override bool HasTypedNumbers => !_hasOtherSerializers;

    /// <summary>Binds the type, then the tags if the table has them, and then the value.</summary>
    protected void AddPayload(SqlStatement row, StoredPayload payload, string? tags = null)
    {
        ReadOnlySpan<byte> bytes = payload.Bytes.Span;
        bool isJson = SerializerIds.NamesTypes(payload.SerializerId) && _json.TryRead(bytes);
        HasAkkaJson |= isJson;
        _hasOtherSerializers |= !isJson && payload.SerializerId != PrimitiveSerializerId;
        bool isScalar = payload.SerializerId == SerializerIds.PlainJson && bytes is not [(byte)'{' or (byte)'[', ..];
        isJson |= isScalar && _json.TryRead(bytes);
        string name = payload.SerializerManifest;
        if (name is "")
        {
            name = (isJson ? _json.Type : null) ?? payload.Manifest;
        }

        if (name != _type.Stored)
        {
            _type = (name, name is "" ? null : AkkaJson.WithoutAssemblies(name));
        }

        row.Add(_type.Shown);
        if (tags is not null)
        {
            row.Add(tags);
        }

        _ = (payload.SerializerId, _type.Shown, bytes.Length) switch
        {
            (PrimitiveSerializerId, "I" or "System.Int32", 4) => row.Add(BinaryPrimitives.ReadInt32LittleEndian(bytes)),
            (PrimitiveSerializerId, "L" or "System.Int64", 8) => row.Add(BinaryPrimitives.ReadInt64LittleEndian(bytes)),
            _ when !isJson => row.Add(bytes),
            _ => _json.Scalar is { } scalar ? row.Add(scalar) : row.Add(_json.Plain),
        };
    }
}
