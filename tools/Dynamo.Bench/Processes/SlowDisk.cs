using System.Buffers.Binary;

namespace Dynamo.Bench.Processes;

/// <summary>A preloaded library that delays the reads of a store's files, or limits its rate of I/O.</summary>
internal sealed class SlowDisk
{
    private const string Compiler = "cc";

    // The settings are in a mapped file, so that they can change while the nodes run.
    private const string Source = """
        #define _GNU_SOURCE
        #include <dlfcn.h>
        #include <fcntl.h>
        #include <stdio.h>
        #include <stdlib.h>
        #include <string.h>
        #include <sys/mman.h>
        #include <sys/syscall.h>
        #include <time.h>
        #include <unistd.h>

        static volatile struct { int read_delay, interval; } *settings;
        static long long free_at;
        static ssize_t (*next_read)(int, void *, size_t, off64_t);
        static ssize_t (*next_write)(int, const void *, size_t, off64_t);

        __attribute__((constructor)) static void start(void) {
            settings = mmap(0, sizeof *settings, PROT_READ, MAP_SHARED, open(getenv("SLOW_DISK"), O_RDONLY), 0);
            next_read = dlsym(RTLD_NEXT, "pread64");
            next_write = dlsym(RTLD_NEXT, "pwrite64");
        }

        static int is_in(int file, const char *part) {
            char link[32], path[4096];
            sprintf(link, "/proc/self/fd/%d", file);
            ssize_t length = readlink(link, path, sizeof path);
            return length > 0 && memmem(path, length, part, strlen(part));
        }

        /* All threads of a process share one queue, in which each operation takes the interval. */
        static void take_turn(int file) {
            if (!settings->interval || !is_in(file, getenv("SLOW_DISK_DATA"))) return;
            struct timespec time;
            clock_gettime(CLOCK_MONOTONIC, &time);
            long long now = time.tv_sec * 1000000LL + time.tv_nsec / 1000, before, done;
            do {
                before = __atomic_load_n(&free_at, __ATOMIC_RELAXED);
                done = (before > now ? before : now) + settings->interval;
            } while (!__sync_bool_compare_and_swap(&free_at, before, done));
            usleep(done - now);
        }

        /* As on a real disk, adjacent writes of up to 256 KiB between two syncs are one operation. */
        static __thread struct { int file; off64_t start, end; } run;

        int fsync(int file) { run.end = -1; return syscall(SYS_fsync, file); }

        int fdatasync(int file) { run.end = -1; return syscall(SYS_fdatasync, file); }

        ssize_t pwrite64(int file, const void *from, size_t count, off64_t offset) {
            if (file != run.file || offset != run.end || offset - run.start >= 256 << 10) {
                take_turn(file);
                run.file = file;
                run.start = offset;
            }
            run.end = offset + count;
            return next_write(file, from, count, offset);
        }

        ssize_t pwrite(int file, const void *from, size_t count, off_t offset) {
            return pwrite64(file, from, count, offset);
        }

        ssize_t pread64(int file, void *to, size_t count, off64_t offset) {
            if (settings->read_delay && is_in(file, "/store.db")) usleep(settings->read_delay);
            take_turn(file);
            return next_read(file, to, count, offset);
        }

        ssize_t pread(int file, void *to, size_t count, off_t offset) { return pread64(file, to, count, offset); }
        """;

    private readonly string _path, _data;

    private SlowDisk(string path, string data) => (_path, _data) = (path, data);

    /// <summary>The command that runs the program which follows it on this disk.</summary>
    public IReadOnlyList<string> Launcher =>
        ["env", $"LD_PRELOAD={_path}.so", $"SLOW_DISK={_path}", $"SLOW_DISK_DATA={_data}"];

    public static string? SkipReason() => OperatingSystem.IsLinux() && ChildProcess.IsOnPath(Compiler)
        ? null
        : $"A slow disk requires Linux and a C compiler ({Compiler}).";

    /// <summary>Compiles the library. It starts without a delay.</summary>
    public static async Task<SlowDisk> Create(BenchEnvironment env, CancellationToken cancel)
    {
        var path = Path.GetFullPath(Path.Combine(env.Logs, "slow-disk"));
        if (path.AsSpan().ContainsAny(' ', ':'))
            throw new BenchException($"LD_PRELOAD cannot name {path}. Choose a --data path without spaces or colons.");
        await File.WriteAllTextAsync($"{path}.c", Source, cancel);
        await using var compiler = ChildProcess.Start(
            Compiler, env, [Compiler, "-O2", "-shared", "-fPIC", "-o", $"{path}.so", $"{path}.c", "-ldl"], true);
        if (await compiler.Exited.WaitAsync(cancel) != 0) throw compiler.Lost();
        var disk = new SlowDisk(path, Path.GetFullPath(env.Data));
        disk.SetReadDelay(TimeSpan.Zero);
        return disk;
    }

    public void SetReadDelay(TimeSpan delay) => Configure(delay, interval: TimeSpan.Zero);

    /// <summary>Limits each process to a number of reads and writes per second.</summary>
    public void SetRate(int perSecond) => Configure(TimeSpan.Zero, TimeSpan.FromSeconds(1) / perSecond);

    private void Configure(TimeSpan readDelay, TimeSpan interval)
    {
        Span<byte> bytes = stackalloc byte[2 * sizeof(int)];
        BinaryPrimitives.WriteInt32LittleEndian(bytes, (int)readDelay.TotalMicroseconds);
        BinaryPrimitives.WriteInt32LittleEndian(bytes[sizeof(int)..], (int)interval.TotalMicroseconds);
        using var file = File.OpenWrite(_path);
        file.Write(bytes);
    }
}
