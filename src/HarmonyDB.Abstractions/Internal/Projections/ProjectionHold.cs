namespace HarmonyDB.Client;

/// <summary>The deleted events that a journal keeps for one version of a projection.</summary>
/// <param name="Name">The projection.</param>
/// <param name="Version">Its version.</param>
/// <param name="Events">How many events it has yet to pass.</param>
/// <param name="Bytes">Their size with tags, without indexes.</param>
internal sealed record ProjectionHold(string Name, int Version, long Events, long Bytes);
