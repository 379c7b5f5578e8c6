using HarmonyDB.Client;

namespace HarmonyDB.Persistence;

/// <summary>One call of <see cref="HarmonyEvents.AdoptAsync"/>: takes a rule's record to the state Active.</summary>
internal sealed class RuleAdoption(
    RuleSet rules, LocalRule rule, bool replays, IProgress<RuleAdoptionProgress>? progress)
{
    private const int MaxFinishingAttempts = 3;

    private static readonly TimeSpan FollowerPause = TimeSpan.FromMilliseconds(500);

    private readonly RuleReplay _replay = new(rules, rule);
    private bool _hasBegun;
    private int _finishingAttempts;

    // While another node takes the steps: the record when this one last looked.
    private JournalRuleStatus? _followed;

    /// <summary>Runs it, and waits out outages as a write does.</summary>
    public async Task RunAsync(CancellationToken token)
    {
        var retry = new RetryLoop { MaxTime = rules.Store.CallTimeout };
        while (!await retry.IdempotentAsync(() => AdvanceAsync(token), token).ConfigureAwait(false))
        {
            RuleAdoptionProgress own = _replay.Progress;
            long position = Math.Max(own.Position, _followed?.Position ?? 0);
            progress?.Report(new(own.Events, position, Math.Max(own.JournalPosition, position)));
        }

        rule.IsEnforced = true;
    }

    // Returns whether the rule is active.
    private async Task<bool> AdvanceAsync(CancellationToken token)
    {
        await rules.Store.Move.CheckAsync(rules.Store.Streams, token).ConfigureAwait(false);
        if (_followed is not null)
        {
            await Task.Delay(FollowerPause, token).ConfigureAwait(false);
        }

        JournalRuleStatus? stored = await rules.Streams.FindRuleAsync(rule.Rule.Name, token).ConfigureAwait(false);
        if (stored is not null)
        {
            rule.ThrowIfIncompatible(stored, rules.Store.JournalName);
        }

        switch (stored?.State)
        {
            case JournalRuleState.Active when stored.MinVersion == rule.Rule.Version:
                return true;
            case JournalRuleState.Active:
            case var _ when !replays:
                return await rules.Streams.TryUpdateAsync(new RuleUpdate(stored, rule.Status), token)
                    .ConfigureAwait(false);
            case null or JournalRuleState.Dropped when _hasBegun:
                throw new RuleAdoptionException(rule.Rule.Name, "It was dropped meanwhile.");
            case null or JournalRuleState.Dropped:
                JournalRuleStatus first =
                    rule.Status with { State = JournalRuleState.Adopting, Position = stored?.Position ?? 0 };
                _hasBegun =
                    await rules.Streams.TryUpdateAsync(new RuleUpdate(stored, first), token).ConfigureAwait(false);
                return false;
            case JournalRuleState.Finishing:
                await _replay.FinishAsync(token).ConfigureAwait(false);
                return false;
            case JournalRuleState.Adopting or JournalRuleState.Imported
                when _followed is not null && _followed != stored:
                // Two nodes would only spoil each other's steps, so this one waits while the other gets on.
                _followed = stored;
                return false;
            default:
                _hasBegun = true;
                await ReplayAsync(token).ConfigureAwait(false);
                return false;
        }
    }

    private async Task ReplayAsync(CancellationToken token)
    {
        if (_finishingAttempts == MaxFinishingAttempts)
        {
            throw new RuleAdoptionException(
                rule.Rule.Name,
                "It is too slow for the last events, and the writers were released. Try under less load.");
        }

        JournalRuleStatus? next = await _replay.StepAsync(mayFinish: true, token).ConfigureAwait(false);
        _followed = _replay.WasOvertaken ? next : null;
        _finishingAttempts += next is { State: JournalRuleState.Finishing } ? 1 : 0;
    }
}
