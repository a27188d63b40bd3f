"""A shop of real programs, with a ledger of what they did. README.md describes it."""
