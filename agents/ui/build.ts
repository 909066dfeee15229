/** The released path of `agents/addons/ui/build.ts`. */
import { ASSETS, bundleUi } from "../addons/ui/build.ts";

await bundleUi(ASSETS);
