using Akka.Actor;
using Akka.Serialization;
using HarmonyDB.Client;
using HarmonyDB.Collections;

namespace HarmonyDB.Hosting;

/// <summary>
/// The forms that replace one of Akka.NET's JSON serializers, and the choice among them. Thread-safe.
/// </summary>
internal sealed class JsonForms
{
    private readonly NewtonSoftJsonSerializer _akka;
    private readonly FieldLayout _layout;
    private readonly FieldLayout _akkasLayout;

    public JsonForms(ExtendedActorSystem system, NewtonSoftJsonSerializer akka)
    {
        _akka = akka;
        Typed = new TypedJson(system, akka, isComplete: true);
        Compatible = new TypedJson(system, akka, isComplete: false);
        _layout = new FieldLayout(Compatible.Write, isAkkas: false);
        _akkasLayout = new FieldLayout(Compatible.Write, isAkkas: true);
    }

    /// <summary>The form of <see cref="SerializerIds.TypedJson"/>.</summary>
    public TypedJson Typed { get; }

    /// <summary>The form that Akka.NET's own serializer reads.</summary>
    public TypedJson Compatible { get; }

    /// <summary>Writes a value in the first form from which it reads back equal.</summary>
    /// <param name="value">The value.</param>
    /// <param name="plain">Its type, if that can be plain JSON.</param>
    /// <exception cref="NotSupportedException">There is none.</exception>
    public Payload WriteNew(object value, PlainType? plain)
    {
        if (plain is { LeavesOutSettable: false } && TryPlain(value, plain) is { } first)
        {
            return first;
        }

        Attempt typed = Try(() => Typed.Write(value), value, json => Typed.Read(json), _layout);
        if (typed.IsEqual)
        {
            return new(SerializerIds.TypedJson, "", typed.Json);
        }

        if (plain is { LeavesOutSettable: true } && TryPlain(value, plain) is { } second)
        {
            return second;
        }

        // Akka.NET's reader leaves a member without a setter to the constructor, which may well be right.
        Attempt last = TryCompatible(value);
        if (last.IsEqual)
        {
            return new(_akka.Identifier, "", last.Json);
        }

        // A type that is usually plain must not be refused whenever two of its members are Money.Zero.
        return (plain is null ? null : TryPlain(value, plain, copiesRecords: true))
            ?? Judge(value, typed.Failure is null || last.Failure is not null ? typed : last, WritePolicy.Default);
    }

    /// <summary>Writes a value for Akka.NET's own serializer.</summary>
    /// <exception cref="NotSupportedException">That cannot read it, or the policy refuses a difference.</exception>
    public Payload WriteCompatible(object value, WritePolicy policy) => Judge(value, TryCompatible(value), policy);

    /// <summary>Judges what Akka.NET's own writer and reader make of a value.</summary>
    /// <exception cref="NotSupportedException">They fail, or the policy refuses a difference.</exception>
    public void CheckAkkas(object value, WritePolicy policy)
    {
        // This also limits the depth, which Akka.NET's writer does not.
        WriteCompatible(value, policy);
        Attempt own = Try(() => _akka.ToBinary(value), value, ReadAkkas, _akkasLayout);
        if (own.Failure is { } failure)
        {
            throw new NotSupportedException(
                $"A {value.GetType()} cannot be stored, since it must pass Akka.NET's JSON. {failure.Message} Use an "
                + "array or a List in place of a collection expression or a query, or bind a serializer of your own.",
                failure);
        }

        policy.Check(value.GetType(), own.Differences);
    }

    /// <summary>The differences between the fields of two values.</summary>
    public List<Difference> Compare(object? value, object? copy) => Compare(_layout, value, copy);

    private static Attempt Try(Func<byte[]> write, object value, Func<byte[], object?> read, FieldLayout layout)
    {
        try
        {
            byte[] json = write();
            return new(json, Compare(layout, value, read(json)), null);
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            return new([], [], e);
        }
    }

    private static List<Difference> Compare(FieldLayout layout, object? value, object? copy)
    {
        List<Difference> differences = CopyComparer.Compare(layout, value, copy);
        if (differences is [])
        {
            return differences;
        }

        // Computed properties have filled the caches of the original when it was written.
        layout.TextOf(copy);
        return CopyComparer.Compare(layout, value, copy);
    }

    private Payload Judge(object value, Attempt attempt, WritePolicy policy)
    {
        if (attempt.Failure is { } failure)
        {
            throw new NotSupportedException(
                $"A {value.GetType()} cannot be stored. {failure.Message} Give each type one public constructor whose "
                + "parameters have the names of its properties, mark a member [IgnoreDataMember] if it may be lost, or "
                + "bind a serializer of your own.",
                failure);
        }

        policy.Check(value.GetType(), attempt.Differences);
        return new(_akka.Identifier, "", attempt.Json);
    }

    private Payload? TryPlain(object value, PlainType type, bool copiesRecords = false)
    {
        try
        {
            if (!PlainWalk.Fits(type.Shape, value, copiesRecords))
            {
                return null;
            }

            byte[] json = type.Write(value);
            bool isEqual = (!type.HasOwnConverter && PlainValues.IsCertain(type.Shape, value))
                || Compare(value, type.Shape.Reader.Read(json)) is [];
            return isEqual ? new(SerializerIds.PlainJson, type.Manifest, json) : null;
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            // The next form reports the problem, if it has it too.
            return null;
        }
    }

    // Akka.NET's reader fails at the defaults of a few types, which its own writer leaves out.
    private Attempt TryCompatible(object value)
    {
        Attempt whole = TryBothReaders(() => Compatible.Write(value), value);
        if (whole.IsEqual)
        {
            return whole;
        }

        Attempt terse = TryBothReaders(() => Compatible.WriteTerse(value), value);
        return terse.IsEqual || whole.Failure is not null ? terse : whole;
    }

    // Release 0.10.0 and other journals read this form with Akka.NET's reader.
    private Attempt TryBothReaders(Func<byte[]> write, object value)
    {
        Attempt akkas = Try(write, value, ReadAkkas, _akkasLayout);
        return akkas.IsEqual ? Try(() => akkas.Json, value, json => Compatible.Read(json), _akkasLayout) : akkas;
    }

    private object? ReadAkkas(byte[] json) => _akka.FromBinary(json, null);

    private readonly record struct Attempt(byte[] Json, List<Difference> Differences, Exception? Failure)
    {
        public bool IsEqual => Failure is null && Differences is [];
    }
}
