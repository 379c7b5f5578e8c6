namespace HarmonyDB.Faults.Histories;

/// <summary>A key as it was at some revision, with all that the API reports about it.</summary>
internal sealed record KeyVersion(
    string Key, string Value, long CreateRevision, long ModRevision, long Version, long Lease)
{
    /// <summary>As a response has it.</summary>
    public static KeyVersion From(Server.Mvcc.KeyValue found) =>
        new(
            found.Key.ToStringUtf8(), found.Value.ToStringUtf8(), found.CreateRevision, found.ModRevision,
            found.Version, found.Lease);

    /// <inheritdoc/>
    public override string ToString() =>
        $"{Key}={Value} (created {CreateRevision}, modified {ModRevision}, version {Version}, lease {Lease})";
}
