/** Reads the Authorization header of scheme Basic (RFC 7617). Any other gives an empty name. */
export function basicLogin(header: string): { readonly name: string; readonly password: string } {
  const encoded = /^basic (.*)$/i.exec(header)?.[1] ?? "";
  const [name = "", ...rest] = Buffer.from(encoded, "base64").toString().split(":");
  return { name, password: rest.join(":") };
}
