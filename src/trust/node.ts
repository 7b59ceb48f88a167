/** Node's modules, loaded on first use. Loading TLS costs more than a short command's own work. */
export const nodeCrypto = () => process.getBuiltinModule("node:crypto");
export const nodeHttps = () => process.getBuiltinModule("node:https");
export const nodeNet = () => process.getBuiltinModule("node:net");
export const nodeTls = () => process.getBuiltinModule("node:tls");
