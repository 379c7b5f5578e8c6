namespace HarmonyDB.Storage.Files;

/// <summary>
/// The disk takes no further call, as after a simulated power cut. Code that tolerates an I/O error must let it pass.
/// </summary>
internal abstract class DiskStoppedException(string message) : IOException(message);
