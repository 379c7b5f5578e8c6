using System.Collections;
using System.Reflection;
using Akka.Actor;

namespace HarmonyDB.Persistence;

/// <summary>Compares a payload with what its serialized copy gives back, field by field.</summary>
internal static class ObjectGraph
{
    private const BindingFlags OwnFields =
        BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic | BindingFlags.DeclaredOnly;

    /// <summary>Whether two objects hold the same data. Their own <c>Equals</c> may ignore some of it.</summary>
    public static bool AreEqual(object? first, object? second)
    {
        var pending = new Stack<(object? Left, object? Right)>([(first, second)]);
        var seen = new HashSet<object>(ReferenceEqualityComparer.Instance);
        while (pending.TryPop(out (object? Left, object? Right) pair))
        {
            (object? left, object? right) = pair;
            if (left is null || right is null || IsAtom(left))
            {
                if (!Equals(left, right))
                {
                    return false;
                }
            }
            else if (seen.Add(left) && !TryPushParts(left, right, pending))
            {
                return false;
            }
        }

        return true;
    }

    private static bool IsAtom(object value) => value is string or decimal or DateTime or DateTimeOffset or Uri
        or MemberInfo or IActorRef or ActorPath or Pointer
        || value.GetType() is { IsPrimitive: true } or { IsEnum: true };

    private static bool TryPushParts(object left, object right, Stack<(object?, object?)> pending)
    {
        if (left is byte[] bytes)
        {
            return right is byte[] others && bytes.AsSpan().SequenceEqual(others);
        }

        // A serializer may choose another collection type, and its capacity is no data.
        if (left is IEnumerable items && right is IEnumerable copies)
        {
            object?[] lefts = [.. items.Cast<object?>()];
            object?[] rights = [.. copies.Cast<object?>()];
            foreach ((object?, object?) pair in lefts.Zip(rights))
            {
                pending.Push(pair);
            }

            return lefts.Length == rights.Length;
        }

        for (Type? type = left.GetType(); type is not null && left.GetType() == right.GetType(); type = type.BaseType)
        {
            foreach (FieldInfo field in type.GetFields(OwnFields))
            {
                pending.Push((field.GetValue(left), field.GetValue(right)));
            }
        }

        return left.GetType() == right.GetType();
    }
}
