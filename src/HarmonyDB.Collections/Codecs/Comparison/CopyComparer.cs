using System.Runtime.CompilerServices;
using System.Text;

namespace HarmonyDB.Collections;

/// <summary>Compares a value with the copy that its serializer returns. Equals alone may ignore some data.</summary>
internal sealed class CopyComparer
{
    // No serializer has walked private state, so nothing shows that it ends.
    private const int MaxHiddenDepth = 1000;

    private static readonly Problem CutText =
        new(" has half of a surrogate pair. Cut text between whole characters, or store it as bytes.");

    private static readonly Problem CutCycle = new(
        " closes a cycle, and would read back as null. Mark it [JsonIgnore], or use ReferenceHandler.Preserve.");

    private readonly Queue<Step> _pending = new();
    private readonly HashSet<Visit> _visited = [];
    private readonly HashSet<(Type, string)> _reported = [];
    private readonly List<Difference> _found = [];

    /// <summary>The differences, one for each type and member. A loss ends the list.</summary>
    public static List<Difference> Compare(Layout layout, object? value, object? copy)
    {
        var comparer = new CopyComparer();
        comparer._pending.Enqueue(new Step(new Part(layout, value, copy), null));
        while (!comparer.HasLoss && comparer._pending.TryDequeue(out Step? step))
        {
            try
            {
                comparer.Compare(step);
            }
            catch (Exception e) when (e is not OutOfMemoryException && step.HiddenRoot is not null)
            {
                // Private state need not be serializable.
                comparer.Report(step, Changed(step, isLoss: true));
            }
        }

        return comparer._found;
    }

    /// <summary>Whether a text has half of a surrogate pair, which UTF-8 cannot hold.</summary>
    public static bool IsCut(string text) => text.AsSpan().ContainsAnyInRange('\uD800', '\uDFFF')
        && Encoding.UTF8.GetString(Encoding.UTF8.GetBytes(text)) != text;

    private bool HasLoss => _found is [.., { Problem.IsLoss: true }];

    // Most parts are such values. Without a step for each, a large value needs far less memory.
    private static bool AreSame(object? value, object? copy) =>
        value == copy || (value is string or bool or int or long or double or decimal or Guid && value.Equals(copy));

    private static Problem Changed(Step step, bool isLoss) =>
        new($" would read back with another value. {step.Part.Layout.ChangeRemedy}", isLoss);

    private static Problem Replaced(Step step) => (step.Part.Value, step.Part.Copy) switch
    {
        (string text, string) when IsCut(text) => CutText,
        (char half, char) when char.IsSurrogate(half) => CutText,
        (var value, null) when step.Path.Skip(1).Any(outer => outer.Part.Value == value) => CutCycle,
        (var value, _) when ShownData.IsEmpty(value) => Changed(step, isLoss: false),
        (_, var copy) when ShownData.IsEmpty(copy) => Changed(step, isLoss: true),
        _ => Changed(step, isLoss: !step.Path.Any(outer => outer.Part.MayBeRenewed)),
    };

    private static Problem Retyped(Layout layout, object value, object copy)
    {
        string? lost = ShownData.LostWithClass(value, copy);
        return new Problem(
            $" is a {value.GetType()}, and would read back as a {copy.GetType()}"
            + $"{(lost is null ? "" : $", without {lost}")}. {layout.TypeRemedy(value.GetType())}",
            IsLoss: lost is not null);
    }

    private void Compare(Step step)
    {
        (Layout layout, object? value, object? copy) = step.Part;
        if (value == copy || (step.HiddenRoot is not null && step.Depth > MaxHiddenDepth) || layout.Skips(value, copy))
        {
            return;
        }

        if (value is null || copy is null)
        {
            Report(step, Replaced(step));
            return;
        }

        layout = layout.For(value, copy);
        bool isSameType = value.GetType() == copy.GetType();
        if (layout.ScalarEquals(value, copy) is { } isEqual)
        {
            if (!isEqual)
            {
                Report(step, isSameType ? Replaced(step) : Retyped(layout, value, copy));
            }

            return;
        }

        if (!_visited.Add(new Visit(value, copy, step.HiddenRoot is not null)))
        {
            return;
        }

        Report(step, isSameType || layout.IsAnyCollection(value, copy) ? null : Retyped(layout, value, copy));
        Report(step, layout.Check(value, copy));
        foreach (Part member in layout.MembersOf(value, copy))
        {
            step.HasOpenState |= member.Hidden is null;
            if (!AreSame(member.Value, member.Copy))
            {
                _pending.Enqueue(new Step(member, step));
            }
        }

        if (layout.ItemLayout(value, copy) is { } items)
        {
            step.HasOpenState = true;
            CompareItems(step, items, layout.MayReorder(value, copy));
        }
    }

    private void CompareItems(Step step, Layout layout, bool mayReorder)
    {
        object?[] items = [.. Containers.ItemsOf(step.Part.Value!)];
        object?[] copies = [.. Containers.ItemsOf(step.Part.Copy!)];
        if (items.Length != copies.Length)
        {
            Report(step, Changed(step, isLoss: copies.Length < items.Length));
            return;
        }

        if (mayReorder && !items.SequenceEqual(copies))
        {
            items = Sorted(items);
            copies = Sorted(copies);
        }

        for (int i = 0; i < items.Length; i++)
        {
            if (!AreSame(items[i], copies[i]))
            {
                _pending.Enqueue(new Step(new Part(layout, items[i], copies[i]) { Index = i }, step));
            }
        }

        object?[] Sorted(object?[] all) => [.. all.OrderBy(IdentityOf, StringComparer.Ordinal)];

        string IdentityOf(object? item) => Containers.KeyOf(item) switch
        {
            string text => text,
            var key => $"{layout.TextOf(key)} {key?.GetType()}",
        };
    }

    private void Report(Step step, Problem? problem)
    {
        if (problem is null || HasLoss)
        {
            return;
        }

        // Whatever differs inside private state, the remedy is at its field.
        if (step.HiddenRoot is { } root)
        {
            bool isLoss = problem.IsLoss && step.Path.All(outer => outer.IsShown);
            problem = new Problem($" would not be restored by a read. {root.Part.Layout.FieldRemedy}", isLoss);
            step = root;
        }

        Step member = step.Path.First(outer => outer.Parent is null || outer.IsMemberOfProgram);
        Type owner = (member.Parent ?? member).Part.Value?.GetType() ?? typeof(object);
        string name = member.Part.Name ?? "";
        if (_reported.Add((owner, name)) || problem.IsLoss)
        {
            string path = string.Concat(step.Path.Reverse().Skip(1).Select(outer => outer.Label));
            _found.Add(new Difference(owner, name, path, problem));
        }
    }

    private readonly record struct Visit(object Value, object Copy, bool IsHidden)
    {
        public bool Equals(Visit other) => Value == other.Value && Copy == other.Copy && IsHidden == other.IsHidden;

        public override int GetHashCode() =>
            HashCode.Combine(RuntimeHelpers.GetHashCode(Value), RuntimeHelpers.GetHashCode(Copy));
    }

    private sealed class Step
    {
        private bool? _isShown;

        public Step(Part part, Step? parent)
        {
            Part = part;
            Parent = parent;
            Depth = parent is null ? 0 : parent.Depth + 1;
            HiddenRoot = parent?.HiddenRoot ?? (part.Hidden is null ? null : this);
        }

        public Part Part { get; }

        public Step? Parent { get; }

        public int Depth { get; }

        /// <summary>The outermost private field on the path.</summary>
        public Step? HiddenRoot { get; }

        /// <summary>Whether the object has more than private state.</summary>
        public bool HasOpenState { get; set; }

        public string Label => Part.Name is null ? $"[{Part.Index}]" : $".{Part.Name}";

        public bool IsMemberOfProgram =>
            Part.Name is not null && !TypeFields.IsFramework(Parent!.Part.Value!.GetType());

        /// <summary>Whether the users of its owner would miss it.</summary>
        public bool IsShown => _isShown ??=
            Part.Hidden is null || !Parent!.HasOpenState || ShownData.Shows(Parent.Part, Part.Hidden);

        /// <summary>This step, and those that lead to it, up to the whole value.</summary>
        public IEnumerable<Step> Path
        {
            get
            {
                for (Step? step = this; step is not null; step = step.Parent)
                {
                    yield return step;
                }
            }
        }
    }
}
