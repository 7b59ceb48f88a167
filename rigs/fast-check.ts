// fast-check with a fixed seed. Its own default comes from the clock. FUZZ_SEED chooses other cases.

import * as fc from "fast-check";

fc.configureGlobal({ seed: Number(process.env["FUZZ_SEED"] ?? 1) });

export { fc };
