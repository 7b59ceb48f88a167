/** Checks the URL of an S3 server. */

import { type JobText, say } from "../../wording.ts";
import { invalidFlags } from "../kind.ts";
import { placeOfCredentials } from "../place.ts";

/** `origin` is the flag or setting that has it. Throws BackupError InvalidConfig. */
export function checkEndpoint(text: string, origin: JobText): void {
  // The URL is shown in logs and statuses. The parser would miss a password that has a slash.
  if (text.includes("@")) {
    throw invalidFlags(
      say`${origin} holds a user name or password; put the credentials into ${placeOfCredentials()}`,
    );
  }
  const url = URL.parse(text);
  if (url?.protocol !== "http:" && url?.protocol !== "https:") {
    const setting = String(origin).includes(" ")
      ? say`${origin}, ${text},`
      : say`${origin}=${text}`;
    throw invalidFlags(say`${setting} is not a URL such as https://s3.example.com:9000`);
  }
}
