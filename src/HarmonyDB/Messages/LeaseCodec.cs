namespace HarmonyDB.Messages;

/// <summary>Converts lease requests and responses to and from their wire form.</summary>
internal static class LeaseCodec
{
    /// <summary>Encodes requests.</summary>
    public static LeaseQuestionsMessage ToWire(LeaseQuestions questions)
    {
        var wire = new LeaseQuestionsMessage { ClusterId = questions.ClusterId };
        foreach (LeaseQuestion question in questions.Questions)
        {
            wire.Questions.Add(new LeaseQuestionMessage
            {
                QuestionId = question.Id,
                Lease = question.Lease,
                Renews = question.Renews,
            });
        }

        return wire;
    }

    /// <summary>Decodes requests.</summary>
    public static LeaseQuestions FromWire(LeaseQuestionsMessage wire) =>
        new(wire.ClusterId, [.. wire.Questions.Select(q => new LeaseQuestion(q.QuestionId, q.Lease, q.Renews))]);

    /// <summary>Encodes responses.</summary>
    public static LeaseAnswersMessage ToWire(LeaseAnswers answers)
    {
        var wire = new LeaseAnswersMessage();
        foreach (LeaseAnswer answer in answers.Answers)
        {
            wire.Answers.Add(new LeaseAnswerMessage
            {
                QuestionId = answer.Id,
                Outcome = (LeaseAnswerMessage.Types.Outcome)answer.Outcome,
                TimeToLive = answer.TimeToLive,
                RemainingMilliseconds = answer.Remaining.Ticks / TimeSpan.TicksPerMillisecond,
            });
        }

        return wire;
    }

    /// <summary>Decodes responses. An unknown outcome is inconclusive, so the request is retried.</summary>
    /// <exception cref="MalformedMessageException">A time is out of range for a lease.</exception>
    public static LeaseAnswers FromWire(LeaseAnswersMessage wire) => new([.. wire.Answers.Select(FromWire)]);

    private static LeaseAnswer FromWire(LeaseAnswerMessage wire)
    {
        // Somewhat more than the longest time to live: a failover adds to it.
        const long SecondsMaximum = 10_000_000_000;
        if (wire.TimeToLive is < 0 or > SecondsMaximum || wire.RemainingMilliseconds is < 0 or > SecondsMaximum * 1000)
        {
            throw new MalformedMessageException(
                $"A lease has {wire.RemainingMilliseconds} ms left of {wire.TimeToLive} s.");
        }

        return new LeaseAnswer(
            wire.QuestionId,
            Enum.IsDefined(wire.Outcome) ? (LeaseOutcome)wire.Outcome : LeaseOutcome.NotLeader,
            wire.TimeToLive,
            TimeSpan.FromTicks(wire.RemainingMilliseconds * TimeSpan.TicksPerMillisecond));
    }
}
