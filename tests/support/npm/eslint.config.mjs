// SPDX-License-Identifier: Apache-2.0
// For scripts/lint. The packages are installed in build/npm, not next to this file.
import { createRequire } from "node:module";

const require = createRequire(new URL("../../../build/npm/", import.meta.url));

export default [
  require("@eslint/js").configs.recommended,
  { languageOptions: { globals: require("globals").browser } },
];
