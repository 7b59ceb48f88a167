// The program `etcd`: a member, or one of the two proxies. Each loads only its own code.

export async function main(argv: string[], env: NodeJS.ProcessEnv): Promise<number> {
  const isProxy = argv[0] === "gateway" || argv[0] === "grpc-proxy";
  const program = isProxy
    ? await import("../assembly/proxies.ts")
    : await import("../assembly/main.ts");
  return program.main(argv, env);
}
