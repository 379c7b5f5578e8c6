namespace HarmonyDB.Persistence.Sql;

/// <summary>A refusal, or a difference between the databases. Its message has the remedy, and no password.</summary>
/// <param name="message">What is wrong, and what to do.</param>
/// <param name="cause">The failure of a driver, whose text is printed after the message.</param>
internal sealed class MoveException(string message, Exception? cause = null) : Exception(message, cause);
