using System.Runtime.Serialization;
using System.Text;
using Akka.Actor;
using Akka.Serialization;
using HarmonyDB.Client;
using HarmonyDB.Collections;
using Newtonsoft.Json;
using Newtonsoft.Json.Converters;
using Newtonsoft.Json.Serialization;

namespace HarmonyDB.Hosting;

/// <summary>
/// Writes and reads the format of Akka.NET's JSON serializer, with that serializer's settings and converters. It adds
/// former names, one limit of depth, collection expressions and whole times. Thread-safe.
/// </summary>
internal sealed class TypedJson
{
    private static readonly UTF8Encoding Utf8 = new(encoderShouldEmitUTF8Identifier: false);

    private readonly ExtendedActorSystem _system;
    private readonly NewtonSoftJsonSerializer _akka;
    private readonly bool _isComplete;
    private readonly JsonConverter _surrogates;
    private readonly JsonConverter[] _added;
    private readonly IContractResolver _contracts;
    private readonly ISerializationBinder _binder;
    private readonly TypedOutline.Set _outlines;
    private readonly int _maxDepth;

    /// <param name="system">The system, which gives actor references their addresses.</param>
    /// <param name="akka">Its serializer.</param>
    /// <param name="isComplete">
    /// Whether it also keeps what that serializer's reader loses: defaults, members without a setter, the names of
    /// enums, and the types of scalars in an <c>object</c>. Otherwise it reads as that serializer does.
    /// </param>
    public TypedJson(ExtendedActorSystem system, NewtonSoftJsonSerializer akka, bool isComplete)
    {
        _system = system;
        _akka = akka;
        _isComplete = isComplete;
        _surrogates = akka.Settings.Converters.Last(converter => converter.CanConvert(typeof(object)));
        _added = isComplete ? [new TimeOnlyConverter(), new StringEnumConverter()] : [new TimeOnlyConverter()];
        _contracts = isComplete ? new CompleteContracts(_surrogates) : akka.Settings.ContractResolver!;
        _binder = akka.Settings.SerializationBinder ?? new TypeBinder(hasBoxes: isComplete);
        _maxDepth = Math.Max(StoredJsonLimits.MaxDepth, akka.Settings.MaxDepth ?? 0);
        _outlines = new TypedOutline.Set(Create(), isComplete, value => Utf8.GetString(Serialize(value)));
    }

    /// <summary>Whether the application has given the serializer a converter for a type.</summary>
    public bool HasOwnConverter(Type type) => JsonSerializer.CreateDefault(_akka.Settings).Converters.Any(converter =>
        converter != _surrogates && converter is not DiscriminatedUnionConverter && converter.CanConvert(type));

    public byte[] Write(object value) => Run(() => Serialize(_isComplete ? ValueBox.Wrap(value) : value));

    /// <summary>Writes a value without its nulls and defaults, as Akka.NET's serializer does.</summary>
    public byte[] WriteTerse(object value) => Run(() => Serialize(value, isTerse: true));

    public object? Read(ReadOnlySpan<byte> json)
    {
        string text = Utf8.GetString(TypeChanges.Apply(_outlines.Of(typeof(object))!, json, ReaderOptions()) ?? json);
        try
        {
            return ValueBox.Unbox(Run(() => Deserialize(text)));
        }
        catch (JsonSerializationException e) when (e.GetBaseException() is SerializationException missingType)
        {
            throw new SerializationException(missingType.Message, e);
        }
        catch (JsonSerializationException e) when (e.GetBaseException() is ArgumentException)
        {
            throw new SerializationException(
                $"{e.Message} If a member of an enum was renamed, add [FormerName] to it.", e);
        }
    }

    private T Run<T>(Func<T> call) => LargeStack.Run(() => Serialization.WithTransport(_system, call));

    private byte[] Serialize(object value, bool isTerse = false)
    {
        JsonSerializer serializer = Create();
        if (!isTerse)
        {
            // Akka.NET's reader ignores these values, but their absence would look like a renamed member.
            serializer.NullValueHandling = NullValueHandling.Include;
            serializer.DefaultValueHandling = DefaultValueHandling.Include;
        }

        // The search for cycles would otherwise call a record's Equals, which has no limit of depth.
        serializer.EqualityComparer = ReferenceEqualityComparer.Instance;
        using var bytes = new MemoryStream();
        using (var writer = new BoundedWriter(new StreamWriter(bytes, Utf8), _maxDepth))
        {
            serializer.Serialize(writer, value);
        }

        return bytes.ToArray();
    }

    private object? Deserialize(string json)
    {
        using var reader = new GuardedReader(new StringReader(json));
        JsonSerializer serializer = Create();

        // As for a member of type object, this turns wrapped numbers and surrogates into their values.
        object? value = serializer.Deserialize(reader, typeof(object));
        return reader.Read() ? throw new JsonReaderException("The JSON has text after its end.") : value;
    }

    private System.Text.Json.JsonReaderOptions ReaderOptions() => new()
    {
        MaxDepth = _maxDepth,
        AllowTrailingCommas = true,
        CommentHandling = System.Text.Json.JsonCommentHandling.Skip,
    };

    // A serializer numbers the objects that it has seen, so each call needs its own.
    private JsonSerializer Create()
    {
        var serializer = JsonSerializer.CreateDefault(_akka.Settings);
        serializer.Formatting = Formatting.None;
        serializer.ContractResolver = _contracts;
        serializer.SerializationBinder = _binder;
        serializer.MaxDepth = _maxDepth;
        foreach (JsonConverter converter in _added)
        {
            serializer.Converters.Add(converter);
        }

        if (_isComplete)
        {
            serializer.NullValueHandling = NullValueHandling.Include;
            serializer.DefaultValueHandling = DefaultValueHandling.Include;
            serializer.DateParseHandling = DateParseHandling.None;
        }

        return serializer;
    }

    private sealed class GuardedReader(TextReader text) : JsonTextReader(text)
    {
        public override bool Read()
        {
            LargeStack.RequireAt(Depth);
            return base.Read();
        }
    }

    private sealed class BoundedWriter(TextWriter text, int maxDepth) : JsonTextWriter(text)
    {
        public override void WriteStartObject()
        {
            ThrowIfTooDeep();
            base.WriteStartObject();
        }

        public override void WriteStartArray()
        {
            ThrowIfTooDeep();
            base.WriteStartArray();
        }

        private void ThrowIfTooDeep()
        {
            LargeStack.RequireAt(Top);
            if (Top >= maxDepth)
            {
                throw new JsonWriterException(
                    $"Its JSON would have more than {maxDepth} levels. Store the nested objects in a list.");
            }
        }
    }
}
