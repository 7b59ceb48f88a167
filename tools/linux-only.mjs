// Runs before the demo and the tests, because Windows may have no bash. package.json skips it on Linux,
// where `node` is Quoin's own and may still lack libatomic.
if (process.platform !== "linux") {
  const where =
    process.platform === "win32"
      ? "in a clone inside WSL 2"
      : 'in a Linux VM, or in a container: docker run -it -v "$PWD":/quoin -w /quoin node:26 bash';
  console.error(`Quoin runs only on Linux, so run this command ${where}`);
  process.exit(1);
}
