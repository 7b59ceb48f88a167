/** Writes text files in the ustar format of POSIX. */

const blockBytes = 512;

/** A path is `folder/name`. The folder may have 155 bytes, and the name 100. */
export function tar(files: ReadonlyMap<string, string>, timeMs: number): Buffer {
  const blocks = [...files].flatMap(([path, text]) => {
    const content = Buffer.from(text);
    const padding = Buffer.alloc(-content.length & (blockBytes - 1));
    return [header(path, content.length, timeMs), content, padding];
  });
  return Buffer.concat([...blocks, Buffer.alloc(2 * blockBytes)]);
}

function header(path: string, sizeBytes: number, timeMs: number): Buffer {
  const block = Buffer.alloc(blockBytes);
  const octal = (value: number, offset: number, digits: number): void => {
    block.write(value.toString(8).padStart(digits, "0"), offset);
  };
  const slash = path.lastIndexOf("/");
  block.write(path.slice(slash + 1), 0, 100);
  octal(0o600, 100, 7); // mode
  octal(0, 108, 7); // owner
  octal(0, 116, 7); // group
  octal(sizeBytes, 124, 11);
  octal(Math.floor(timeMs / 1000), 136, 11);
  block.write("0", 156); // a regular file
  block.write("ustar\x0000", 257);
  block.write(path.slice(0, Math.max(0, slash)), 345, 155);
  // The checksum counts its own field as spaces.
  block.fill(" ", 148, 156);
  const checksum = block.reduce((sum, byte) => sum + byte, 0);
  block.write(`${checksum.toString(8).padStart(6, "0")}\0`, 148);
  return block;
}
