"""The five stages of a run, in their order: `motion`, `sync`, `fusion`, `path` and `render`. `route` calls them."""
