using HarmonyDB.Messages;

namespace HarmonyDB.Archive;

/// <summary>A restore point of a chunk, together with the entry that logged it.</summary>
/// <param name="Point">As the chunk lists it: its time is raised above those before it.</param>
/// <param name="Logged">As the member logged it.</param>
/// <param name="Term">The entry's term.</param>
internal sealed record LoggedPoint(RestorePoint Point, RestorePoint Logged, ulong Term)
{
    /// <summary>How far a point may be from a time that it stands for.</summary>
    public static readonly TimeSpan Tolerance = TimeSpan.FromSeconds(2);

    /// <summary>Whether its time is known: the leader vouched for it, and no earlier point contradicts it.</summary>
    public bool IsDated => Logged.IsDated && Point.At - Logged.At <= Tolerance;

    /// <summary>The points of a chunk, without the one that it repeats from earlier chunks.</summary>
    public static List<LoggedPoint> AllIn(ChunkObject chunk)
    {
        List<LoggedPoint> points = [];
        int position = chunk.Points.Count - 1;

        // Backwards, because a mark that the chunk left out has a lower index than the point before it.
        foreach ((ulong index, MarkCommand mark) in chunk.Marks().Reverse())
        {
            if (position >= 0 && mark.Point is { } logged && logged.Index == chunk.Points[position].Index)
            {
                points.Add(new LoggedPoint(chunk.Points[position--], logged, chunk.EntryAt(index).Term));
            }
        }

        points.Reverse();
        return points;
    }

    public override string ToString() => $"index {Point.Index} at {ArchiveRange.Format(Logged.At)}";
}
