using HarmonyDB.Messages;

namespace HarmonyDB.DataFolder;

/// <summary>
/// Learns what applying did to logins, users and roles. Called on the applying thread, so it must not block.
/// </summary>
internal interface IAuthObserver
{
    /// <summary>Called before the applied index moves, and again if a full disk makes the batch repeat.</summary>
    void LoggedIn(Login login);

    /// <summary>The auth state has changed, or may have.</summary>
    void Changed();
}
