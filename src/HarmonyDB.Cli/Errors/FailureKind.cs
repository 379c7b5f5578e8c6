namespace HarmonyDB.Cli.Errors;

/// <summary>The kinds of <see cref="RequestFailure"/>.</summary>
internal enum FailureKind
{
    /// <summary>No node responded, or there is no leader. Nothing was written.</summary>
    Unavailable,

    /// <summary>A write was sent and its response never arrived. It may have happened, or may yet happen.</summary>
    OutcomeUnknown,

    /// <summary>The node rejects more requests for now. Nothing was written.</summary>
    Busy,

    /// <summary>There is no space for what the request would write. Nothing was written.</summary>
    NoSpace,

    /// <summary>The request, a key in it, or its response is larger than allowed. Nothing was written.</summary>
    TooLarge,

    /// <summary>The request's subject does not exist.</summary>
    NotFound,

    /// <summary>The learner that it is about has not caught up yet. Nothing happened.</summary>
    NotCaughtUp,

    /// <summary>The caller has not logged in, or its login failed. Nothing happened.</summary>
    NotLoggedIn,

    /// <summary>The user's roles do not allow the request. Nothing happened.</summary>
    Denied,

    /// <summary>Anything else.</summary>
    Failed,
}
