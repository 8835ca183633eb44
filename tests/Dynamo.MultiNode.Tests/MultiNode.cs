// This framework runs every spec with one process per node. It does not discover an ordinary [Fact], and dotnet test
// must run with -m:1, because the processes need the whole machine.
[assembly: TestFramework("Akka.MultiNode.TestAdapter.MultiNodeTestFramework", "Akka.MultiNode.TestAdapter")]
