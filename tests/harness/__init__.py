import os

# A command without an address must never reach a cluster of the developer.
os.environ["HIGHWATER_PROFILE"] = "none"
