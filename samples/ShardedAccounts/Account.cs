using Akka.Actor;
using Akka.Persistence;

namespace ShardedAccounts;

internal interface IAccountCommand
{
    string Account { get; }
}

/// <summary>A deposit, or a withdrawal if the amount is negative.</summary>
internal sealed record Book(string Account, long Amount) : IAccountCommand;

internal sealed record GetBalance(string Account) : IAccountCommand;

internal sealed record AccountReply(long Balance, string? Error = null);

internal sealed record Booked(long Amount);

internal sealed record AccountState(long Balance);

/// <summary>An event-sourced account whose balance never falls below zero.</summary>
internal sealed class Account : ReceivePersistentActor
{
    private const int EventsPerSnapshot = 100;
    private long _balance;

    public Account(string name)
    {
        PersistenceId = PersistenceIdOf(name);

        Recover<SnapshotOffer>(offer => _balance = ((AccountState)offer.Snapshot).Balance);
        Recover<Booked>(booked => _balance += booked.Amount);

        Command<GetBalance>(_ => Sender.Tell(new AccountReply(_balance)));
        Command<Book>(OnBook);
        Command<SaveSnapshotSuccess>(saved =>
            DeleteSnapshots(new SnapshotSelectionCriteria(saved.Metadata.SequenceNr - 1)));
        Command<DeleteSnapshotsSuccess>(static _ => { });
    }

    public override string PersistenceId { get; }

    public static string PersistenceIdOf(string name) => $"account-{name}";

    private void OnBook(Book book)
    {
        // A deposit that would overflow also gives a negative sum.
        if (unchecked(_balance + book.Amount) < 0)
        {
            var error = book.Amount < 0 ? "Insufficient funds." : "The amount is too large.";
            Sender.Tell(new AccountReply(_balance, error));
            return;
        }

        // If another incarnation has written since this one recovered, the write fails and this actor stops.
        Persist(new Booked(book.Amount), booked =>
        {
            _balance += booked.Amount;
            Sender.Tell(new AccountReply(_balance));
            if (LastSequenceNr % EventsPerSnapshot == 0) SaveSnapshot(new AccountState(_balance));
        });
    }
}
