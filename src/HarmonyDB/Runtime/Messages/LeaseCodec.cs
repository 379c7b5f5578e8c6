namespace HarmonyDB.Messages;

/// <summary>Converts lease requests and responses to and from their wire form.</summary>
internal static class LeaseCodec
{
    /// <summary>Encodes requests.</summary>
    public static LeaseQuestionsMessage ToWire(LeaseQuestions requests)
    {
        var wire = new LeaseQuestionsMessage { ClusterId = requests.ClusterId };
        foreach (LeaseQuestion request in requests.Questions)
        {
            wire.Questions.Add(new LeaseQuestionMessage
            {
                QuestionId = request.Id,
                Lease = request.Lease,
                Renews = request.Renews,
            });
        }

        return wire;
    }

    /// <summary>Decodes requests.</summary>
    public static LeaseQuestions FromWire(LeaseQuestionsMessage wire) =>
        new(wire.ClusterId, [.. wire.Questions.Select(q => new LeaseQuestion(q.QuestionId, q.Lease, q.Renews))]);

    /// <summary>Encodes responses.</summary>
    public static LeaseAnswersMessage ToWire(LeaseResponses responses)
    {
        var wire = new LeaseAnswersMessage();
        foreach (LeaseResponse response in responses.Answers)
        {
            wire.Answers.Add(new LeaseAnswerMessage
            {
                QuestionId = response.Id,
                Outcome = (LeaseAnswerMessage.Types.Outcome)response.Outcome,
                TimeToLive = response.TimeToLive,
                RemainingMilliseconds = response.Remaining.Ticks / TimeSpan.TicksPerMillisecond,
            });
        }

        return wire;
    }

    /// <summary>Decodes responses. An unknown outcome is inconclusive, so the request is retried.</summary>
    /// <exception cref="MalformedMessageException">A time is out of range for a lease.</exception>
    public static LeaseResponses FromWire(LeaseAnswersMessage wire) => new([.. wire.Answers.Select(FromWire)]);

    private static LeaseResponse FromWire(LeaseAnswerMessage wire)
    {
        // Somewhat more than the longest time to live: a failover adds to it.
        const long SecondsMaximum = 10_000_000_000;
        if (wire.TimeToLive is < 0 or > SecondsMaximum || wire.RemainingMilliseconds is < 0 or > SecondsMaximum * 1000)
        {
            throw new MalformedMessageException(
                $"A lease has {wire.RemainingMilliseconds} ms left of {wire.TimeToLive} s.");
        }

        return new LeaseResponse(
            wire.QuestionId,
            Enum.IsDefined(wire.Outcome) ? (LeaseOutcome)wire.Outcome : LeaseOutcome.NotLeader,
            wire.TimeToLive,
            TimeSpan.FromTicks(wire.RemainingMilliseconds * TimeSpan.TicksPerMillisecond));
    }
}
