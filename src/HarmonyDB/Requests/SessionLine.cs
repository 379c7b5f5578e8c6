using HarmonyDB.Client;
using HarmonyDB.Messages;

namespace HarmonyDB.Requests;

/// <summary>
/// Puts a node's writes into its session. They wait here while it has none, or while its window is full. Pure.
/// </summary>
/// <param name="permits">The writes that wait for a leader.</param>
internal sealed class SessionLine(Permits<PendingCommand> permits)
{
    private readonly ClientSession _session = new();

    /// <inheritdoc cref="NodeFacts.RenewsLogin"/>
    public bool RenewsLogin { get; set; }

    /// <summary>The commands that wait for a session.</summary>
    public WaitingLine<PendingCommand> Waiting { get; } = new();

    /// <summary>The first command that can be sent. Those before it that need a session move to this line.</summary>
    public PendingCommand? PrepareFirst(Permit permit)
    {
        while (permits.Peek(permit) is { } command)
        {
            if (!command.UsesSession || command.Command.Session is not null || _session.HasCapacity)
            {
                return command;
            }

            permits.Remove(command);
            Waiting.Add(command);
            Register();
        }

        return null;
    }

    /// <summary>Gives a command its sequence number, unless it has one or needs none.</summary>
    public void Number(PendingCommand command)
    {
        if (command.UsesSession && command.Command.Session is null)
        {
            command.Command.Session = new SessionRequest
            {
                Id = _session.Id,
                Sequence = _session.TakeSequence(),
                AnsweredThrough = _session.AnsweredThrough,
            };
        }
    }

    /// <summary>Takes the waiting commands if the session can number them. Without one, it registers one.</summary>
    public IEnumerable<PendingCommand> Release()
    {
        if (Waiting.Count > 0 && _session.HasCapacity)
        {
            return Waiting.TakeAll();
        }

        Register();
        return [];
    }

    /// <inheritdoc cref="ClientSession.Become"/>
    public void Become(ulong id) => _session.Become(id);

    /// <summary>Ends a registration that has failed, so that the next can begin.</summary>
    public void RegistrationFailed() => _session.IsRegistering = false;

    /// <summary>Drops the session, if it is the one whose expiry has rejected a command.</summary>
    public void Expired(PendingCommand command)
    {
        if (command.Command.Session?.Id == _session.Id)
        {
            _session.Become(0);
        }
    }

    /// <summary>Records that a command no longer needs its result.</summary>
    public void Answered(PendingCommand command)
    {
        if (command.Command.Session is { } session && session.Id == _session.Id)
        {
            _session.Answered(session.Sequence);
        }
    }

    private void Register()
    {
        if (_session.Id == 0 && !_session.IsRegistering && Waiting.First is { } first)
        {
            _session.IsRegistering = true;
            var register = new Command { SessionRegister = new SessionRegisterCommand { OutlastsLogin = RenewsLogin } };
            TimeSpan timeout = first.Deadline - first.ArrivedAt;

            // It has no arrival number, and so goes first.
            permits.PutBack(new PendingCommand(register, register.CalculateSize(), null, timeout)
            {
                Lane = Lane.Upkeep,
                ArrivedAt = first.ArrivedAt,
            });
        }
    }
}
