using System.Buffers;
using System.Globalization;
using System.Text;
using System.Text.Json;

namespace HarmonyDB.Collections;

/// <summary>
/// Prepares JSON that another version of a type has stored for today's reader. It replaces former names, and refuses a
/// value in which a member may have been renamed without one.
/// </summary>
internal sealed class TypeChanges
{
    private readonly List<Edit> _edits = [];

    // The positions of the members that the open objects have, outermost first.
    private readonly List<int> _present = [];

    // The objects inside removed members. A reader skips them, so it cannot resolve a reference to one.
    private Dictionary<string, string>? _skippedIds;

    /// <summary>The JSON to read; null if the stored one will do.</summary>
    /// <exception cref="JsonException">It is not JSON, or reading it could change data.</exception>
    public static byte[]? Apply(Outline outline, ReadOnlySpan<byte> json, JsonReaderOptions options)
    {
        var changes = new TypeChanges();
        var reader = new Utf8JsonReader(json, options);
        reader.Read();
        changes.Visit(ref reader, outline);
        return changes._edits.Count == 0 ? null : changes.Edited(json);
    }

    private static string Quoted(string text) => $"\"{JsonEncodedText.Encode(text)}\"";

    private static Range TextAt(in Utf8JsonReader reader) =>
        (int)reader.TokenStartIndex..((int)reader.TokenStartIndex + reader.ValueSpan.Length + 2);

    // A parameter is how a type says that it needs a value. A property is suspect only if the stray value would fit it.
    private static bool MayBeSame(OutlineMember absent, Stray stray) =>
        absent.IsExpected && (absent.IsParameter || Fits(absent, stray));

    private static bool Fits(OutlineMember member, Stray stray) => stray.Kind == ValueKinds.None
        ? member.IsNullable
        : (ValueKind.Of(member.Type) & stray.Kind) != ValueKinds.None;

    private static string? NumberFor(Outline outline, char? letter, ReadOnlySpan<byte> digits) =>
        outline.RoundsNumbers && double.TryParse(digits, CultureInfo.InvariantCulture, out double number)
        && !double.IsInteger(number)
            ? throw DoesNotFit(number.ToString(CultureInfo.InvariantCulture), outline.Type)
            : outline.RewriteNumber(letter, digits);

    private static JsonException DoesNotFit(string stored, Type type) =>
        new($"The stored {stored} is no {type}. Give the member its former type, or convert it in an event adapter.");

    private static void ThrowIfRenamed(Outline outline, List<OutlineMember> absent, List<Stray> strays)
    {
        var pairs = from member in absent
                    from stray in strays
                    where MayBeSame(member, stray)
                    orderby !Fits(member, stray)
                    select (member.Name, Stray: stray.Name);
        if (pairs.FirstOrDefault() is ({ } name, { } stored))
        {
            throw new JsonException(
                $"The stored {outline.Type} has no {name}, and has \"{stored}\", which the type lacks. If that was "
                + $"renamed, add [FormerName(\"{stored}\")] to its new name. If it was removed, add "
                + $"[RemovedMember(\"{stored}\")] to {outline.Type.Name}.");
        }
    }

    private void Visit(ref Utf8JsonReader reader, Outline? outline)
    {
        if (outline is null)
        {
            reader.Skip();
        }
        else if (reader.TokenType == JsonTokenType.StartObject)
        {
            VisitObject(ref reader, outline);
        }
        else if (reader.TokenType == JsonTokenType.StartArray)
        {
            while (reader.Read() && reader.TokenType != JsonTokenType.EndArray)
            {
                Visit(ref reader, outline.Element);
            }
        }
        else if (reader.TokenType == JsonTokenType.String)
        {
            VisitText(in reader, outline);
        }
        else if (reader.TokenType == JsonTokenType.Number && NumberFor(outline, null, reader.ValueSpan) is { } number)
        {
            _edits.Add(new Edit((int)reader.TokenStartIndex..(int)reader.BytesConsumed, number));
        }
    }

    private void VisitText(in Utf8JsonReader reader, Outline? outline)
    {
        if (outline is { RewritesText: true } && reader.GetString() is { } text
            && outline.Rewrite(text) is var rewritten && rewritten != text)
        {
            _edits.Add(new Edit(TextAt(reader), Quoted(rewritten)));
        }
    }

    private void VisitObject(ref Utf8JsonReader reader, Outline declared)
    {
        Outline? outline = declared;
        int start = (int)reader.TokenStartIndex;
        string? number = null;
        int first = _present.Count;
        bool isEmpty = true;
        List<Stray>? strays = null;
        List<(int Position, Range Name)>? renamed = null;
        while (reader.Read() && reader.TokenType == JsonTokenType.PropertyName)
        {
            (string name, Range nameAt) = (reader.GetString()!, TextAt(reader));
            int position = outline?.Find(name) ?? -1;
            isEmpty = false;
            if (position < 0 && name is not ['$', ..])
            {
                VisitText(in reader, outline?.Key);
            }

            reader.Read();
            if (position >= 0)
            {
                OutlineMember member = outline!.Members![position];
                if (outline.IsFormer(name, member))
                {
                    (renamed ??= []).Add((position, nameAt));
                }
                else
                {
                    _present.Add(position);
                }

                if (reader.TokenType == JsonTokenType.Null && member.ReadsNullAsZero)
                {
                    throw DoesNotFit($"null of {member.Name}", member.Type);
                }

                Visit(ref reader, member.Value());
            }
            else if (name == declared.Discriminator && reader.TokenType is JsonTokenType.String or JsonTokenType.Number)
            {
                outline = VisitClass(in reader, declared);
            }
            else if (name is "$" && outline is { Members: null, Key: null }
                && reader is { TokenType: JsonTokenType.String, ValueSpan: [var letter, .. var digits] })
            {
                // Akka.NET's JSON puts a letter for its type before a wrapped number.
                number = NumberFor(outline, (char)letter, digits);
            }
            else if (name is "$ref")
            {
                ThrowIfSkipped(in reader);
                outline = null;
                reader.Skip();
            }
            else if (name is "$id" or "$values" or "$value")
            {
                Visit(ref reader, name is "$id" ? null : outline);
            }
            else if (outline?.Members is null)
            {
                Visit(ref reader, outline?.Element);
            }
            else
            {
                if (!outline.IsRemoved(name))
                {
                    (strays ??= []).Add(new Stray(name, ValueKind.Of(reader)));
                }

                SkipMember(ref reader, name);
            }
        }

        if (outline?.Members is { } members && _present.Count - first < members.Length)
        {
            List<OutlineMember> absent = Rename(members, first, renamed ?? []);
            if (strays is not null && !_present.Skip(first).Any(position => members[position].IsOnlyRead))
            {
                ThrowIfRenamed(outline, absent, strays);
            }

            AddDefaults(absent, (int)reader.TokenStartIndex, isEmpty);
        }

        if (number is not null)
        {
            _edits.Add(new Edit(start..(int)reader.BytesConsumed, number));
        }

        _present.RemoveRange(first, _present.Count - first);
    }

    private Outline? VisitClass(in Utf8JsonReader reader, Outline declared)
    {
        Outline? stored = declared.Derived(
            reader.TokenType == JsonTokenType.String ? reader.GetString()! : Encoding.UTF8.GetString(reader.ValueSpan));
        if (stored is null || declared.RewriteClass(stored) is not { } name)
        {
            return stored;
        }

        _edits.Add(new Edit(TextAt(reader), Quoted(name)));
        return declared;
    }

    // Returns the members that are still absent. A former name beside the current one is left to be ignored.
    private List<OutlineMember> Rename(OutlineMember[] members, int first, List<(int Position, Range Name)> renamed)
    {
        List<OutlineMember> absent = [];
        for (int position = 0; position < members.Length; position++)
        {
            if (_present.IndexOf(position, first) >= 0)
            {
                continue;
            }

            int sought = position;
            if (renamed.FindIndex(each => each.Position == sought) is >= 0 and var found)
            {
                _edits.Add(new Edit(renamed[found].Name, Quoted(members[position].StoredName)));
            }
            else
            {
                absent.Add(members[position]);
            }
        }

        return absent;
    }

    private void AddDefaults(List<OutlineMember> absent, int end, bool isEmpty)
    {
        if (absent.FindAll(member => member.Default is not null) is [_, ..] added)
        {
            string text = string.Join(',', added.Select(member => $"{Quoted(member.StoredName)}:{member.Default}"));
            _edits.Add(new Edit(end..end, isEmpty ? text : $",{text}"));
        }
    }

    private void SkipMember(ref Utf8JsonReader reader, string name)
    {
        int depth = reader.CurrentDepth;
        bool isOpen = reader.TokenType is JsonTokenType.StartObject or JsonTokenType.StartArray;
        while (isOpen && reader.Read() && reader.CurrentDepth > depth)
        {
            if (reader.TokenType == JsonTokenType.PropertyName && reader.ValueTextEquals("$id"u8) && reader.Read()
                && reader.TokenType == JsonTokenType.String)
            {
                (_skippedIds ??= [])[reader.GetString()!] = name;
            }
        }
    }

    private void ThrowIfSkipped(in Utf8JsonReader reader)
    {
        if (reader.TokenType == JsonTokenType.String && _skippedIds?.GetValueOrDefault(reader.GetString()!) is { } name)
        {
            throw new JsonException(
                $"The stored member \"{name}\" was removed, but holds an object that another member shares. Declare "
                + "it again.");
        }
    }

    private byte[] Edited(ReadOnlySpan<byte> json)
    {
        var edited = new ArrayBufferWriter<byte>(json.Length + 64);
        int copied = 0;
        foreach ((Range replaced, string text) in _edits.OrderBy(edit => edit.Replaced.Start.Value))
        {
            edited.Write(json[copied..replaced.Start]);
            Encoding.UTF8.GetBytes(text, edited);
            copied = replaced.End.Value;
        }

        edited.Write(json[copied..]);
        return edited.WrittenSpan.ToArray();
    }

    private readonly record struct Edit(Range Replaced, string Text);

    /// <summary>A stored member that matches none of the type's.</summary>
    private readonly record struct Stray(string Name, ValueKinds Kind);
}
