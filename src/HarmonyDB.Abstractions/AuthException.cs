namespace HarmonyDB.Client;

/// <summary>
/// A login failed, the caller lacks a permission, or a change of users or roles was rejected. Nothing was written.
/// Only callers over the network get it: code in a node's own process is trusted.
/// </summary>
/// <param name="reason">Why the request was rejected.</param>
/// <param name="message">Describes it.</param>
/// <param name="innerException">The failure of the network call, if there was one.</param>
public sealed class AuthException(AuthRefusal reason, string message, Exception? innerException = null)
    : HarmonyException(message, innerException)
{
    internal AuthException(AuthRefusal reason)
        : this(reason, $"The request was rejected: {reason}.")
    {
    }

    /// <summary>Why the request was rejected.</summary>
    public AuthRefusal Reason { get; } = reason;

    internal static void ThrowIf(AuthRefusal? refusal)
    {
        if (refusal is { } reason)
        {
            throw new AuthException(reason);
        }
    }
}

/// <summary>
/// Why a request failed with an <see cref="AuthException"/>. The numbers are stored, and never change.
/// </summary>
public enum AuthRefusal
{
    /// <summary>The user's roles do not allow the request.</summary>
    PermissionDenied = 1,

    /// <summary>The caller has not logged in, or a new user has no name.</summary>
    UserNameEmpty = 2,

    /// <summary>The token is unknown, expired or malformed. Log in again.</summary>
    InvalidToken = 3,

    /// <summary>The user was deleted, or its password changed, after the login. Log in again.</summary>
    OldRevision = 4,

    /// <summary>The user name or the password is wrong.</summary>
    AuthenticationFailed = 5,

    /// <summary>The user has no password, and is identified only by a client certificate.</summary>
    NoPasswordUser = 6,

    /// <summary>Authentication is disabled, so there is no login.</summary>
    NotEnabled = 7,

    /// <summary>Enabling authentication needs the user <c>root</c>.</summary>
    RootUserMissing = 8,

    /// <summary>Enabling authentication needs the user <c>root</c> to have the role <c>root</c>.</summary>
    RootRoleMissing = 9,

    /// <summary>A user with this name exists.</summary>
    UserExists = 10,

    /// <summary>No user has this name.</summary>
    UserNotFound = 11,

    /// <summary>A role with this name exists.</summary>
    RoleExists = 12,

    /// <summary>No role has this name.</summary>
    RoleNotFound = 13,

    /// <summary>A new role has no name.</summary>
    RoleNameEmpty = 14,

    /// <summary>The user does not have the role that was to be revoked.</summary>
    RoleNotGranted = 15,

    /// <summary>The role does not have the permission that was to be revoked.</summary>
    PermissionNotGranted = 16,

    /// <summary>A grant names no permission.</summary>
    PermissionNotGiven = 17,

    /// <summary>The change would remove root's access while authentication is enabled, or a range is empty.</summary>
    InvalidManagement = 18,

    /// <summary>A user or role would take more than 1 MiB, or all of them more than 32 MiB.</summary>
    TooLarge = 19,
}
