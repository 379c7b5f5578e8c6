namespace HarmonyDB.Messages;

/// <summary>Travels from a node without data to a member.</summary>
internal sealed partial class ClientFrames : IPeerMessage;

/// <summary>Travels from a member to a node without data.</summary>
internal sealed partial class MemberFrames : IPeerMessage;
