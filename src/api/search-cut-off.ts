/** The client begins an error with this sentence. The console, whose status line says the same, leaves it out. */
export const SEARCH_CUT_OFF = "The search's reply was cut off before its last frame.";
