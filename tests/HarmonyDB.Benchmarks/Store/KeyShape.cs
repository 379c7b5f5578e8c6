namespace HarmonyDB.Benchmarks.Store;

/// <summary>The kinds of keys. <c>peers.c</c> has the same.</summary>
internal enum KeyShape
{
    /// <summary>16 random bytes.</summary>
    Binary,

    /// <summary>Like <c>/registry/pods/namespace-123/deployment-450-qhzcrkwe</c>, with random letters.</summary>
    Paths,

    /// <summary>Like <c>/registry/pods/namespace-123/deployment-045-aaabrkwe</c>, with a counter in letters.</summary>
    Text,
}
