using System.Diagnostics;
using Akka.Actor;
using Akka.Persistence;
using Akka.Persistence.Query;
using Akka.Streams;
using Dynamo.Actors.Benchmarks.Load;
using Dynamo.Actors.Benchmarks.Peers;
using Dynamo.Persistence;
using Dynamo.Testing.Load;

namespace Dynamo.Actors.Benchmarks.Journal;

/// <summary>A session of writes and recoveries of persistent actors, on Dynamo or PostgreSQL.</summary>
internal sealed class JournalBench(ActorSystem system)
{
    public const string Usage =
        "journal (--contacts HOST:PORT,... [--bucket NAME] [--global-queries true] | --postgres CONNECTION-STRING); "
        + "loads take --entity NAME --workload persist|project|fill|recover, "
        + "and for the last two --events N [--batch N]";

    private const int EventBytes = 200;
    private readonly Dictionary<string, IActorRef> _running = [];
    private long _persisted;

    public static async Task<int> Run(Arguments arguments)
    {
        using var system = arguments.Has("--postgres")
            ? JournalSystems.OnPostgres(arguments.Text("--postgres"))
            : JournalSystems.OnDynamo(
                arguments.Text("--contacts"), bool.Parse(arguments.Text("--global-queries", "false")),
                arguments.Text("--bucket", "akka"));
        var bench = new JournalBench(system);
        await Retry.Run(() => bench.Recover("probe", expected: 0));
        return await Session.Serve(bench.Measure);
    }

    private async Task<LoadReport> Measure(Arguments options)
    {
        var plan = LoadPlan.Read(options);
        var load = new TaskLoad(plan, "journal");
        var name = options.Text("--entity");
        var entities = await Task.WhenAll(Enumerable.Range(0, plan.InFlight).Select(i => Entity($"{name}{i}")));
        switch (options.Text("--workload"))
        {
            case "persist":
                await load.RunWorkers(long.MaxValue, (_, worker) => Persist(entities[worker], 1));
                break;
            case "fill":
                await load.RunWorkers(
                    1, (_, _) => Fill(entities[0], options.Number("--events"), options.Number("--batch")));
                break;
            case "recover":
                await RepeatRead(load, options.Number("--events"), events => Recover($"{name}0", events));
                break;
            case "project":
                await RepeatRead(load, _persisted, Project);
                break;
            case var other:
                throw new UsageException($"--workload is '{other}'; it must be persist, project, fill or recover.");
        }

        return load.Report();
    }

    private static async Task RepeatRead(TaskLoad load, long events, Func<long, Task> read)
    {
        var (reads, began) = (0, Stopwatch.GetTimestamp());
        await load.RunWorkers(long.MaxValue, async (_, _) =>
        {
            await read(events);
            reads++;
        });
        var rate = reads * events / Stopwatch.GetElapsedTime(began).TotalSeconds;
        Session.PrintFigures(new() { ["events_per_second"] = Math.Round(rate) });
    }

    private async Task Project(long expected)
    {
        var events = await system.ReadJournalFor<DynamoReadJournal>(DynamoReadJournal.Identifier)
            .CurrentAllEvents(Offset.NoOffset())
            .RunAggregate(0L, static (count, _) => count + 1, system.Materializer());
        if (events != expected)
            throw new InvalidOperationException($"The query returned {events} of {expected} events.");
    }

    private Task Persist(IActorRef entity, long count)
    {
        var write = new Write((int)count, new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously));
        Interlocked.Add(ref _persisted, count);
        entity.Tell(write);
        return write.Done.Task;
    }

    private async Task Fill(IActorRef entity, long events, long batch)
    {
        for (var left = events; left > 0; left -= batch) await Persist(entity, Math.Min(left, batch));
    }

    private async Task<IActorRef> Entity(string id)
    {
        if (_running.TryGetValue(id, out var running)) return running;
        var recovered = new TaskCompletionSource<long>(TaskCreationOptions.RunContinuationsAsynchronously);
        var entity = _running[id] = system.ActorOf(Props.Create(() => new Writer(id, recovered)));
        await recovered.Task;
        return entity;
    }

    private async Task Recover(string id, long expected)
    {
        var recovered = new TaskCompletionSource<long>(TaskCreationOptions.RunContinuationsAsynchronously);
        var entity = system.ActorOf(Props.Create(() => new Writer(id, recovered)));
        var events = await recovered.Task;
        system.Stop(entity);
        if (events != expected) throw new InvalidOperationException($"{id} recovered {events} of {expected} events.");
    }

    private sealed record Write(int Count, TaskCompletionSource Done);

    private sealed class Writer : ReceivePersistentActor
    {
        private readonly TaskCompletionSource<long> _recovered;
        private TaskCompletionSource? _writing;
        private long _events;

        public Writer(string id, TaskCompletionSource<long> recovered)
        {
            PersistenceId = id;
            _recovered = recovered;
            Recover<byte[]>(bytes => { _events += bytes.Length == EventBytes ? 1 : 0; });
            Recover<RecoveryCompleted>(_ => recovered.SetResult(_events));
            Command<Write>(write =>
            {
                _writing = write.Done;
                var left = write.Count;
                PersistAll(Enumerable.Range(0, write.Count).Select(static _ => NewEvent()), _ =>
                {
                    if (--left == 0) write.Done.SetResult();
                });
            });
        }

        public override string PersistenceId { get; }

        protected override void OnRecoveryFailure(Exception reason, object? message = null) =>
            _recovered.TrySetException(reason);

        protected override void OnPersistFailure(Exception cause, object @event, long sequenceNr) =>
            _writing?.TrySetException(cause);

        protected override void OnPersistRejected(Exception cause, object @event, long sequenceNr) =>
            _writing?.TrySetException(cause);

        private static byte[] NewEvent()
        {
            var bytes = new byte[EventBytes];
            Random.Shared.NextBytes(bytes);
            return bytes;
        }
    }
}
