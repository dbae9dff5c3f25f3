"""Neural networks, imported only by the code that uses them.

Unless a module says otherwise, the layers of a published network have the names of the authors' code, so that their
state dicts load directly. Never rename an attribute of a torch module: it is a key in saved weights.
"""
